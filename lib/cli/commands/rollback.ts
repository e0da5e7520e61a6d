import { defineCommand } from "../command.ts";
import { leadRollback } from "../deploy/lead_rollout.ts";
import { optionFlags } from "../deploy/option_flags.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";

export default defineCommand({
  name: "rollback",
  args: "[options] name [version]",
  about: [
    "Rolls back the last release of an event name, on the hosts that started deploying it. Each host " +
    "returns to its last good version. To choose the version yourself, give its payload or the ID of its " +
    "files.",
    "The command first stops any rollouts of that name on those hosts, and then works like 'serf " +
    "rollout'. Hosts that were already failing don't count toward -max-failures. If either the bad or the " +
    "good version is retained, the good version becomes the retained value.",
    "Running the command twice does not undo the rollback. The second run finishes any remaining work, or " +
    "reports that there is nothing left to do. The exit codes are the same as for 'serf rollout'.",
  ],
  flags: [...optionFlags("back"), FORMAT_FLAG, ...RPC_FLAGS],
}, leadRollback);
