/** Implements `serf keys`, which manages the cluster's encryption keys. */
import type { Ui } from "../../platform/platform.ts";
import type { KeyRequestResult } from "../../rpc/key_result.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { CommandFailure, defineCommand, orFail, UsageFailure } from "../command.ts";
import { flag, type FlagSpec } from "../flags.ts";
import { readKeys, refuseStrayKeys } from "../key_input.ts";
import { columnize, printable } from "../output.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";

/** An operation on the keyrings of all members, and the messages that the command prints. */
interface Operation {
  readonly begun: string;
  readonly done: string;
  readonly failed: string;
  ask(client: RpcClient, key: string): Promise<KeyRequestResult>;
}

const LIST: Operation = {
  begun: "Asking all members for installed keys...",
  done: "Keys gathered, listing cluster keys...",
  failed: "Failed to gather member keys",
  ask: (client) => client.listKeys(),
};

/** The operations that change keys, indexed by flag name. */
const CHANGES: Readonly<Record<string, Operation>> = {
  install: {
    begun: "Installing key on all members...",
    done: "Successfully installed key!",
    failed: "Error installing key",
    ask: (client, key) => client.installKey(key),
  },
  use: {
    begun: "Changing primary key on all members...",
    done: "Successfully changed primary key!",
    failed: "Error changing primary key",
    ask: (client, key) => client.useKey(key),
  },
  remove: {
    begun: "Removing key on all members...",
    done: "Successfully removed key!",
    failed: "Error removing key",
    ask: (client, key) => client.removeKey(key),
  },
};

export default defineCommand({
  name: "keys",
  args: "[options]...",
  ignoresArguments: true,
  about: [
    "Lists or changes the encryption keys on all members. Each agent has a keyring. The agent encrypts " +
    "messages with the primary key, but can decrypt them with any key in the keyring.",
    "To replace the primary key, install the new key, make it primary with -use, and then remove the old " +
    "key. Each step succeeds once all members have confirmed it. If a step fails, repeat it until it " +
    "succeeds, and only then move on.",
    "Remove keys that are no longer needed. Each additional key makes decryption slower.",
    "If you pass a key on the command line, every user on the host can see it in the process list. To read " +
    "keys from standard input instead, one per line, write '-' in its place: 'serf keys -install=- < FILE'.",
  ],
  refusals: [refuseStrayKeys],
  flags: [
    keyFlag(
      "install",
      "Add a key to all keyrings. Agents don't encrypt with it until you pass it to -use. May be repeated.",
    ),
    keyFlag(
      "use",
      "Make a key the primary key. This agent must have the key. It is first installed again, and nothing " +
        "changes unless every live member confirms that.",
    ),
    keyFlag("remove", "Remove a key from all keyrings. The primary key cannot be removed. May be repeated."),
    flag("list", "bool", "", "List all keys, each with the number of members that have it."),
    ...RPC_FLAGS,
  ],
}, async (context) => {
  const { flags, platform } = context;
  const { ui } = platform;
  const wanted = Object.keys(CHANGES).filter((name) => flags.list(name)?.some((value) => value !== ""));
  const isListing = flags.bool("list") ?? false;
  if (wanted.length === 0 && !isListing) throw new UsageFailure("");
  if (wanted.length + (isListing ? 1 : 0) > 1) {
    throw new CommandFailure("Only one of -install, -use, -remove, or -list allowed");
  }
  if (isListing) return await withClient(context, (client) => listKeys(client, ui));
  const name = wanted[0]!;
  const keys = await readKeys(name, flags.list(name)!, platform);
  return await withClient(
    context,
    (client) => changeKeys(CHANGES[name]!, keys, client, ui),
    connectToStartingAgent,
  );
});

function keyFlag(name: string, about: string): FlagSpec {
  return { ...flag(name, "list", "=<key>", about), isSecret: true };
}

async function listKeys(client: RpcClient, ui: Ui): Promise<void> {
  const answer = await perform(LIST, "", client, ui);
  ui.out(`\n${listing(answer)}\n`);
  // A member adds a message to its list only if the list was truncated.
  showWarnings(answer, ui, ". Remove old keys with 'serf keys -remove'");
}

/** Tries every key, even after a failure, because one key that cannot be removed must not keep the others valid. */
async function changeKeys(
  operation: Operation,
  keys: readonly string[],
  client: RpcClient,
  ui: Ui,
): Promise<void> {
  const failed: number[] = [];
  for (const [index, key] of keys.entries()) {
    try {
      showWarnings(await perform(operation, key, client, ui), ui);
    } catch (error) {
      // If the agent refused the request itself, it would refuse the others too.
      if (keys.length === 1 || !(error instanceof CommandFailure) || error.cause !== undefined) throw error;
      ui.out(`${error.message}\n`);
      failed.push(index + 1);
    }
  }
  if (failed.length < keys.length) await warnOfAbsent(client, ui);
  if (failed.length === 0) return;
  throw new CommandFailure(
    `\n${failed.length} of ${keys.length} keys failed. Their positions: ${failed.join(", ")}`,
  );
}

/** @throws {CommandFailure} */
async function perform(
  operation: Operation,
  key: string,
  client: RpcClient,
  ui: Ui,
): Promise<KeyRequestResult> {
  ui.out(`==> ${operation.begun}\n`);
  // The leading newline leaves a blank line between the error message and the preceding output.
  const answer = await orFail(`\n${operation.failed}`, operation.ask(client, key));
  if (answer.error !== "") {
    if (answer.messages.size > 0) ui.out(`${failures(answer)}\n`);
    throw new CommandFailure(`\n${operation.failed}: ${answer.error}`);
  }
  ui.out(`==> ${operation.done}\n`);
  return answer;
}

/** The maximum number of members listed in a warning. */
const NAMED_MAX = 10;

/** Prints the warnings that members returned for a successful request. */
function showWarnings({ messages }: KeyRequestResult, ui: Ui, advice = ""): void {
  for (const [message, same] of Map.groupBy(messages, ([, message]) => message)) {
    ui.err(printable`Warning: ${same.map(([node]) => node).sort().join(", ")}: ${message}${advice}\n`);
  }
}

/**
 * Warns about members that missed the change because they are not running. They don't count as failures. Errors in
 * fetching the member list are ignored, because the keys have already changed.
 */
async function warnOfAbsent(client: RpcClient, ui: Ui): Promise<void> {
  const members = await client.members().catch(() => []);
  const absent = members.filter(({ status }) => status !== "alive" && status !== "leaving");
  if (absent.length === 0) return;
  const names = absent.slice(0, NAMED_MAX).map(({ name, status }) => printable`${name} (${status})`);
  const more = absent.length > NAMED_MAX ? ` and ${absent.length - NAMED_MAX} more` : "";
  ui.err(
    `Warning: these members are not running, so they still have their old keys: ${
      names.join(", ")
    }${more}. ` +
      "Copy another member's keyring file to them before starting their agents\n",
  );
}

function failures({ messages }: KeyRequestResult): string {
  return columnize(Array.from(messages, ([node, message]) => `failed: | ${node} | ${message}`));
}

function listing({ keys, nodeCount }: KeyRequestResult): string {
  return columnize(Array.from(keys, ([key, count]) => `${key} | [${count}/${nodeCount}]`));
}
