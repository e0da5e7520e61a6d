/** Implements `serf rollout`, which deploys a version host by host and stops if a handler or health check fails. */
import { type CommandContext, CommandFailure, defineCommand } from "../command.ts";
import { leadRollout } from "../deploy/lead_rollout.ts";
import { optionFlags } from "../deploy/option_flags.ts";
import { stopRollout, watchRollout } from "../deploy/other_rollout.ts";
import { DROP_FLAG, FILE_FLAG } from "../deploy/upload_files.ts";
import { flag } from "../flags.ts";
import { PAYLOAD_FLAG } from "../name_and_payload.ts";
import { readFormat } from "../output.ts";
import { refuseRepeatedFilter, refuseSecondFile, refuseSeparateBoolean } from "../refusals.ts";
import { FORMAT_FLAG, RPC_FLAGS, withClient } from "../rpc_options.ts";

/** The flags that apply only when starting a rollout. */
const START_FLAGS = [...optionFlags("forward"), PAYLOAD_FLAG, FILE_FLAG, DROP_FLAG];

export default defineCommand({
  name: "rollout",
  args: "[options] name payload",
  refusals: [refuseRepeatedFilter, refuseSecondFile, refuseSeparateBoolean],
  about: [
    "Deploys a version host by host, and stops if a handler or a health check fails. The targets are the " +
    "members that have a handler for the 'user:NAME' event. Each target passes the payload, usually a " +
    "version label, to its handlers. Deployment to a host succeeds if the handlers exit with code 0 and " +
    "the host then proves healthy.",
    "To keep your services up, the rollout deploys to a host only if enough other hosts are healthy (see " +
    "-min-healthy). The rollout begins with a single batch. Later batches wait until the new version has " +
    "proved healthy on at least one host (see -observe). Use 'serf rollback' to return to an earlier " +
    "version.",
    "A file is a secret if it is named '.env', or if a handler lists it under 'secrets'. Each host keeps the most " +
    "recent copy that you sent to it. All other files belong to the version. If you send none of those, the " +
    "rollout reuses the ones that were sent with the payload before.",
    "The exit code is 1 if any target failed or never began deploying. It is 2 if all targets succeeded " +
    "but some selected members could not take part. This happens when a member is down, doesn't answer, is " +
    "waiting for a secret, or runs HashiCorp's agent. It is also 2 if the rollout could not replace a retained " +
    "version by default. If you press Ctrl-C, the command starts no more deployments and waits for those in " +
    "progress.",
  ],
  flags: [
    ...START_FLAGS,
    flag(
      "watch",
      "bool",
      "",
      "Follow the rollout with this name. If none is running, show the most recent one. The command exits " +
        "with that rollout's exit code.",
    ),
    flag(
      "stop",
      "bool",
      "",
      "Stop all rollouts with this name, no matter which member started them. The exit code is 2 if a member doesn't answer.",
    ),
    flag(
      "kill",
      "bool",
      "",
      "With -stop, also kill any handlers that are running for this event name. If another rollout was " +
        "waiting for one of those handlers to finish, that rollout continues.",
    ),
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, (context) => {
  const { flags } = context;
  if (flags.bool("kill") && !flags.bool("stop")) throw new CommandFailure("-kill requires -stop");
  return flags.bool("stop") || flags.bool("watch") ? reachOther(context) : leadRollout(context);
}, { hasJsonFailures: true });

function reachOther(context: CommandContext): Promise<number> {
  const { flags } = context;
  const mode = flags.bool("stop") ? "stop" : "watch";
  const [name = "", ...more] = flags.rest;
  const stray = ["watch", ...START_FLAGS.map((spec) => spec.name)].find((each) =>
    each !== mode && flags.get(each) !== undefined
  );
  readFormat(flags);
  if (stray !== undefined) {
    throw new CommandFailure(`-${stray} cannot be used with -${mode}`);
  }
  if (name === "" || more.length > 0) {
    throw new CommandFailure(`-${mode} takes only a name. Use 'serf rollout -${mode} NAME'`);
  }
  return withClient(
    context,
    (client) => (mode === "stop" ? stopRollout : watchRollout)(context, client, name),
  );
}
