/** Controls a child process that runs tests (test_server.ts), and starts a new one whenever it is needed. */
import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { type LoadReply, type LoadRequest, REPLY_MARK, type RunReply, type RunRequest } from "./messages.ts";

/** The time limit for loading a test file, and for the first run of a test. */
export const UNTIMED_MS_MAX = 600_000;

export interface ProcessSettings {
  readonly root: string;
  readonly importMap: string;
  /** The working and temporary directory, so that a mutant or a failed test leaves no files elsewhere. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

/** Why a request got no reply. */
export type Breakdown = "crashed" | "timed out";

interface Server {
  readonly child: ChildProcessByStdio<Writable, Readable, null>;
  readonly lines: AsyncIterator<string>;
  readonly exit: Promise<unknown>;
  readonly loaded: Set<string>;
}

export class TestProcess {
  readonly #settings: ProcessSettings;
  #server: Server | undefined;

  constructor(settings: ProcessSettings) {
    this.#settings = settings;
  }

  /** @param file a path in the project. */
  async load(file: string, mutant?: string): Promise<LoadReply | Breakdown> {
    const reply = await this.#ask<LoadReply>({ load: this.#pathOf(file), mutant }, UNTIMED_MS_MAX);
    this.#server?.loaded.add(file);
    return reply;
  }

  /**
   * Runs a test, and loads its file first if necessary.
   * @param mutantAtLoad only matters for modules that this process has not loaded yet.
   */
  async run(request: RunRequest, timeoutMs: number, mutantAtLoad?: string): Promise<RunReply | Breakdown> {
    if (!this.#server?.loaded.has(request.file)) {
      const reply = await this.load(request.file, mutantAtLoad);
      if (typeof reply === "string") return reply;
    }
    return await this.#ask({ ...request, file: this.#pathOf(request.file) }, timeoutMs);
  }

  /** The next request starts a new process. */
  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    server?.child.kill("SIGKILL");
    await server?.exit;
    server?.child.stdin.destroy();
    server?.child.stdout.destroy();
  }

  #pathOf(file: string): string {
    return `${this.#settings.root}/${file}`;
  }

  #start(): Server {
    const { root, importMap, directory } = this.#settings;
    const config = [`--config=${root}/deno.json`, `--import-map=${importMap}`];
    const args = ["run", "--allow-all", ...config, `${import.meta.dirname}/test_server.ts`];
    const env = { ...process.env, TMPDIR: directory };
    const child = spawn(Deno.execPath(), args, { cwd: directory, env, stdio: ["pipe", "pipe", "ignore"] });
    // Ignore write errors, because the `exit` event already reports that the process is gone.
    child.stdin.on("error", () => {});
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    return { child, lines, exit: once(child, "exit"), loaded: new Set() };
  }

  async #ask<Reply>(request: LoadRequest | RunRequest, timeoutMs: number): Promise<Reply | Breakdown> {
    const { signal } = this.#settings;
    signal.throwIfAborted();
    const { child, lines } = this.#server ??= this.#start();
    const { promise, resolve } = Promise.withResolvers<Reply | Breakdown>();
    const onGone = () => resolve("crashed");
    const timer = setTimeout(() => resolve("timed out"), timeoutMs);
    signal.addEventListener("abort", onGone);
    child.once("exit", onGone);
    child.stdin.write(`${JSON.stringify(request)}\n`);
    nextReply<Reply>(lines).then(resolve, onGone);
    const reply = await promise;
    clearTimeout(timer);
    signal.removeEventListener("abort", onGone);
    child.off("exit", onGone);
    if (typeof reply === "string") await this.stop();
    signal.throwIfAborted();
    return reply;
  }
}

async function nextReply<Reply>(lines: AsyncIterator<string>): Promise<Reply | Breakdown> {
  for (let line = await lines.next(); !line.done; line = await lines.next()) {
    if (line.value.startsWith(REPLY_MARK)) return JSON.parse(line.value.slice(REPLY_MARK.length));
  }
  return "crashed";
}
