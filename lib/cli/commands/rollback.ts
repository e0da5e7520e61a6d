/** Implements `serf rollback`, which undoes the last release by returning hosts to an earlier version. */
import { defineCommand } from "../command.ts";
import { leadRollback } from "../deploy/lead_rollout.ts";
import { optionFlags } from "../deploy/option_flags.ts";
import { refuseRepeatedFilter, refuseSeparateBoolean } from "../refusals.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";

export default defineCommand(
  {
    name: "rollback",
    args: "[options] name [version]",
    refusals: [refuseRepeatedFilter, refuseSeparateBoolean],
    about: [
      "Rolls back the last version that was deployed under the given event name. The rollback applies to " +
      "every host that began deploying that version. Each host returns to its last good version. To choose " +
      "the version yourself, pass its payload or the ID of its files as an argument.",
      "Without a version, the rollback also undoes the secrets that the last rollout sent, such as '.env'. With a " +
      "payload, the hosts keep their current secrets. With an ID, they get the secrets with which those files last succeeded.",
      "The command first stops any rollouts of that event on the affected hosts, and then works like 'serf " +
      "rollout'. Hosts that were already failing don't count toward -max-failures. The cluster may have " +
      "retained the bad version or the good one for new and returning hosts. In either case, it retains the " +
      "good version from then on.",
      "Running the command twice does not undo the rollback. The second run finishes any remaining work, or " +
      "reports that there is nothing left to do. The exit codes are the same as for 'serf rollout'.",
    ],
    flags: [...optionFlags("back"), FORMAT_FLAG, ...RPC_FLAGS],
  },
  leadRollback,
  { hasJsonFailures: true },
);
