/** Configures the agents of the benchmarks that roll out files. */
import { randomBytes } from "node:crypto";

/** An encrypted cluster whose agents run `command` for the event `deploy`. */
export function withFilesHandler(command: string): object {
  return {
    encrypt_key: randomBytes(32).toString("base64"),
    snapshot_path: "snapshot",
    event_handlers: [{ command, events: ["user:deploy"], files: true, retained: true }],
  };
}
