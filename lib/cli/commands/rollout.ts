import { type CommandContext, CommandFailure, defineCommand } from "../command.ts";
import { leadRollout } from "../deploy/lead_rollout.ts";
import { optionFlags } from "../deploy/option_flags.ts";
import { stopRollout, watchRollout } from "../deploy/other_rollout.ts";
import { FILE_FLAG } from "../deploy/upload_files.ts";
import { flag } from "../flags.ts";
import { PAYLOAD_FLAG } from "../name_and_payload.ts";
import { readFormat } from "../output.ts";
import { FORMAT_FLAG, RPC_FLAGS, withClient } from "../rpc_options.ts";

/** The flags of a new roll-out. */
const START_FLAGS = [...optionFlags("forward"), PAYLOAD_FLAG, FILE_FLAG];

export default defineCommand({
  name: "rollout",
  args: "[options] name payload",
  about: [
    "Runs the handlers for a user event on one host after the other, and stops at the first failure. The targets are the members with a handler for 'user:NAME'. A host has succeeded when its handlers end with exit code 0, and it is then seen serving. A host goes only while its services can spare it, and only one batch goes until the version is proven. 'serf rollback' takes a version back.",
    "The exit code is 1 if a target has failed or was not started. It is 2 if all targets have succeeded, but selected members are down, do not answer, or are too old. Ctrl-C starts no further host, and waits for the running ones.",
  ],
  flags: [
    ...START_FLAGS,
    flag(
      "watch",
      "bool",
      "",
      "Follow the running roll-out with this name, or show the last one, and end with its exit code.",
    ),
    flag("stop", "bool", "", "Stop the roll-outs with this name, whichever member leads them."),
    flag(
      "kill",
      "bool",
      "",
      "With -stop: also end the handlers that run for this name. A roll-out that waits for one of them goes on.",
    ),
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, (context) => {
  const { flags } = context;
  if (flags.bool("kill") && !flags.bool("stop")) throw new CommandFailure("-kill needs -stop. Add that flag");
  return flags.bool("stop") || flags.bool("watch") ? reachOther(context) : leadRollout(context);
});

function reachOther(context: CommandContext): Promise<number> {
  const { flags } = context;
  const mode = flags.bool("stop") ? "stop" : "watch";
  const [name = "", ...more] = flags.rest;
  const stray = ["watch", ...START_FLAGS.map((spec) => spec.name)].find((each) =>
    each !== mode && flags.get(each) !== undefined
  );
  readFormat(flags);
  if (stray !== undefined) {
    throw new CommandFailure(`-${stray} does not go with -${mode}. Leave one of them out`);
  }
  if (name === "" || more.length > 0) {
    throw new CommandFailure(`-${mode} takes only a name. Write 'serf rollout -${mode} NAME'`);
  }
  return withClient(
    context,
    (client) => (mode === "stop" ? stopRollout : watchRollout)(context, client, name),
  );
}
