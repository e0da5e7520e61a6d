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
    platform.ui.out(`${RELEASE}\n`);
    platform.ui.out(`Agent Protocol: ${PROTOCOL} (Understands back to: ${OLDEST_PROTOCOL})\n`);
    platform.ui.out(`Commit: ${COMMIT}\n`);
    return Promise.resolve(0);
  },
} satisfies Command;
