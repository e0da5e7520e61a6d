/** Collects the keys for `serf keys` from its flags and standard input. */
import { attempt } from "../base/attempt.ts";
import { decodeGoBase64 } from "../base/go_base64.ts";
import { Timer } from "../base/timer_heap.ts";
import type { ClientPlatform } from "../platform/platform.ts";
import { CommandFailure, orFail } from "./command.ts";
import type { ParsedFlags } from "./flags.ts";

const KEY_BYTES = [16, 24, 32];
/** How long standard input may stay open after a line before the command says what it is waiting for. */
const HINT_MS = 2_000;

function isKey(text: string): boolean {
  return KEY_BYTES.includes(attempt(() => decodeGoBase64(text).length) ?? 0);
}

/** `-remove $(cat FILE)` would act on the first key alone. */
export function refuseStrayKeys({ rest }: ParsedFlags): string | undefined {
  if (!rest.some(isKey)) return undefined;
  return "A key without a flag before it would be ignored. Repeat the flag for each key, as in " +
    "-remove=KEY -remove=KEY, or pass the keys on standard input with -remove=-";
}

/**
 * Returns the distinct keys for a flag. A single key is not checked, because the agent has its own messages for that.
 * @param values the flag's values. `-` stands for all the keys on standard input.
 * @throws {CommandFailure}
 */
export async function readKeys(
  name: string,
  values: readonly string[],
  platform: ClientPlatform,
): Promise<string[]> {
  if (values.includes("")) {
    throw new CommandFailure(`A -${name} flag has no value. Check for an unset shell variable`);
  }
  const piped = values.includes("-") ? await readInput(platform) : [];
  const given = values.flatMap((value) => value === "-" ? piped : value.trim().split(/\s+/));
  const keys = [...new Set(given)];
  if (keys.length === 1) return keys;
  const wrong = given.findIndex((text) => !isKey(text));
  if (wrong >= 0) {
    throw new CommandFailure(
      `Nothing was changed, because word ${wrong + 1} of the input is not a key. Pass one key per line`,
    );
  }
  if (name === "use") {
    throw new CommandFailure(`-use takes one key, but got ${keys.length}. Pass only the new key`);
  }
  return keys;
}

async function readInput(platform: ClientPlatform): Promise<string[]> {
  const { clock, ui } = platform;
  const hint = new Timer(() =>
    ui.err("Waiting for the end of standard input. Press Ctrl-D after the last key\n")
  );
  const text = await orFail(
    "Error reading the key from standard input",
    platform.readSecretLine("key", (text) => {
      if (text.includes("\n")) clock.arm(hint, HINT_MS);
      return false;
    }).finally(() => clock.disarm(hint)),
  );
  // A paste at the prompt arrives without its line breaks, so a key also ends after its padding.
  const keys = text.replace(/#.*/g, "").match(/[^\s=]+=*/g);
  if (keys === null) throw new CommandFailure("There is no key on standard input");
  return keys;
}
