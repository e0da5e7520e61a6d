import { defineCommand } from "../command.ts";
import { leadRollback } from "../deploy/lead_rollout.ts";
import { optionFlags } from "../deploy/option_flags.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";

export default defineCommand({
  name: "rollback",
  args: "[options] name [version]",
  about: [
    "Takes back the last release of a name, on the hosts that have begun it. Each goes to its last good version, or to the one that you name by its payload or by the id of its files. It first stops the roll-outs of the name on these hosts, and then works like 'serf rollout'. Hosts that were failing before do not count against -max-failures. If the bad or the good version is retained, it retains the good one.",
    "It never toggles: typed again, it finishes the same work, or says that nothing is left to do. The exit codes are those of 'serf rollout'.",
  ],
  flags: [...optionFlags("back"), FORMAT_FLAG, ...RPC_FLAGS],
}, leadRollback);
