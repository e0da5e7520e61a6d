/** A pool of worker threads. */

/**
 * Starts `count` threads with the module at `url`, and gives each thread one task at a time. The module must answer
 * each message with one message.
 *
 * @param onOutcome called with each answer, in the order of arrival. If the result is false, the thread that sent the
 *   answer gets no further task.
 * @returns a promise that resolves when all threads have finished, and rejects after the first error of a thread.
 */
export async function runInWorkers<Task, Outcome>(
  url: URL,
  tasks: Iterator<Task>,
  count: number,
  onOutcome: (outcome: Outcome) => boolean,
): Promise<void> {
  await Promise.all(Array.from({ length: count }, () => {
    const worker = new Worker(url, { type: "module" });
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const next = () => {
      const { done, value } = tasks.next();
      if (done) resolve();
      else worker.postMessage(value);
    };
    worker.onmessage = ({ data }: MessageEvent<Outcome>) => onOutcome(data) ? next() : resolve();
    worker.onerror = (event) => reject(new Error(event.message));
    next();
    return promise.finally(() => worker.terminate());
  }));
}

/** In a thread of {@linkcode runInWorkers}: answers each task with the result of `run`. Has no effect elsewhere. */
export function answerTasks<Task, Outcome>(run: (task: Task) => Outcome | Promise<Outcome>): void {
  const scope = globalThis as unknown as {
    readonly WorkerGlobalScope?: unknown;
    onmessage: (event: MessageEvent<Task>) => void;
    postMessage(outcome: Outcome): void;
  };
  if (scope.WorkerGlobalScope === undefined) return;
  scope.onmessage = async ({ data }) => scope.postMessage(await run(data));
}
