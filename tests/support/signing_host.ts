/** A real agent whose handler requires signatures, and a shell in which tests sign and roll out versions. */
import { runCommand, type RunningAgent } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import type { WebFarm } from "./web_farm.ts";

/** Each command line starts from a correctly signed `shop v1`, which it can then change. */
const PREAMBLE = `exec 2>&1; set -e
for key in key other; do test -e $key || ssh-keygen -q -t ed25519 -N '' -f $key; done
list() { echo v1 | sha256sum - "$@" >serf.sig; }
sign() { ssh-keygen -q -Y sign -f \${1-key} -n \${2-shop@serf} <serf.sig >>serf.sig; }
roll() { "$SERF" rollout -observe=0 "$@"; }
all='-file=app -file=.env -file=serf.sig'
echo "release $(cat key.pub)" >signers; echo code >app; echo A=1 >.env; list app .env; sign
`;

/** The handler appends the names and contents of its files to `runs`. Its `prepare` changes one of them first. */
export function startSigningHost(farm: WebFarm, env: Record<string, string> = {}): Promise<RunningAgent> {
  const { directory, front } = farm;
  const handler = {
    prepare: `echo prepared >>"$SERF_FILES/app"; echo prepare >>${directory}/runs`,
    command: `cd "$SERF_FILES"; echo $(ls -A) $(cat app) >>${directory}/runs`,
    events: ["user:shop"],
    files: true,
    signers: `${directory}/signers`,
  };
  const config = `${directory}/signing.json`;
  Deno.writeTextFileSync(`${directory}/runs`, "");
  Deno.writeTextFileSync(
    config,
    JSON.stringify({ snapshot_path: `${directory}/s`, event_handlers: [handler] }),
  );
  return farm.start({ binary: OURS!, name: "web1", host: front, args: [`-config-file=${config}`], env });
}

/** @returns the output. `roll` starts a rollout on `leader`, with that agent's own executable. */
export async function signingShell(farm: WebFarm, leader: RunningAgent, line: string): Promise<string> {
  const env = { PATH: "/usr/bin:/bin", SERF: leader.spec.binary, SERF_RPC_ADDR: leader.rpc };
  return (await runCommand("/bin/sh", ["-c", PREAMBLE + line], { cwd: farm.directory, env })).stdout;
}
