/** Implements `serf version`, which prints the Serf version, the supported protocol versions and the Git commit. */
import { COMMIT, RELEASE } from "../../version.ts";
import type { Command } from "../command.ts";

const PROTOCOL = 5;
const OLDEST_PROTOCOL = 2;

/** Prints the version. The command ignores its arguments, and has no help text. */
export default {
  spec: { name: "version", args: "", about: [], flags: [] },
  help: "",
  run(_args, platform) {
    const protocol = `Agent Protocol: ${PROTOCOL} (Understands back to: ${OLDEST_PROTOCOL})`;
    // Write once. In `serf version | head -n1`, a second write could find the pipe closed.
    platform.ui.out(`${RELEASE}\n${protocol}\nCommit: ${COMMIT}\n`);
    return Promise.resolve(0);
  },
} satisfies Command;
