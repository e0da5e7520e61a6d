/** Implements `serf keygen`, which generates a random encryption key. */
import { encodeBase64 } from "../../base/base64.ts";
import type { Random } from "../../base/ports.ts";
import type { Command } from "../command.ts";
import { type CommandSpec, renderHelp } from "../help.ts";

/** The length of an AES-256 key. */
const KEY_BYTES = 32;

const SPEC: CommandSpec = {
  name: "keygen",
  args: "",
  about: [
    "Prints a new random encryption key for the agent's -encrypt flag or its encrypt_key option. All " +
    "agents in a cluster need the same key.",
  ],
  flags: [],
};

/** Prints a new encryption key. Arguments and flags are ignored. */
export default {
  spec: SPEC,
  get help() {
    return renderHelp(SPEC);
  },
  run(_args, platform) {
    platform.ui.out(newKey(platform.random) + "\n");
    return Promise.resolve(0);
  },
} satisfies Command;

/** Returns a new key in base64. */
export function newKey(random: Random): string {
  const key = new Uint8Array(KEY_BYTES);
  random.fill(key);
  return encodeBase64(key);
}
