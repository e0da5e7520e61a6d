/** Gives a simulated host further commands, such as `only_if` and `prepare`. */
import { bytesOf } from "./fleet.ts";

/**
 * @param reply gets the payload, and returns the exit code, the output and the duration.
 * @returns the calls so far.
 */
export function defineCommand(host, command, reply = (_payload) => ({})) {
  const runScript = host.runScript.bind(host);
  const calls = [];
  host.runScript = (text, options) => {
    if (text !== command) return runScript(text, options);
    const payload = new TextDecoder().decode(options.input).trim();
    const { code = 0, output = "", ms = 100 } = reply(payload);
    const files = [...host.largeFiles.disk.filesIn(options.env.SERF_FILES ?? "none").keys()];
    const call = { payload, files, env: options.env, atMs: host.clock.nowMs(), isAborted: false };
    calls.push(call);
    options.onOutput(bytesOf(output));
    return new Promise((resolve) => {
      const end = (failure) => resolve({ failure, inputFailure: undefined });
      options.abort?.addEventListener("abort", () => {
        call.isAborted = true;
        end("signal: terminated");
      });
      host.after(ms, () => end(code === 0 ? undefined : `exit status ${code}`));
    });
  };
  return calls;
}
