/**
 * Combines the replies to `deployed` and `services` into the state of each application. Agents don't report which
 * deployments come from `serf app`, so an application is recognized by its services, which are named `NAME-PROCESS`.
 */
import { processIn } from "../../app/app.ts";
import { compareBytewise } from "../../base/go_text.ts";
import type { Deployed, Deployment, RunGroup } from "../../deploy/model/inventory.ts";
import { type Condition, type ServiceState, stateOf } from "../../report/service_state.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { CommandFailure, orFail } from "../command.ts";
import { orFailIfUnsupported } from "../supported_agent.ts";

export interface AppHost {
  readonly member: string;
  /** False if the host is down or did not answer, so its version is unknown. */
  readonly hasAnswered: boolean;
  /** The last deployment that started on the host, if any. */
  readonly run: RunGroup | undefined;
  readonly processes: readonly { readonly name: string; readonly health: Condition }[];
}

export interface AppState {
  readonly name: string;
  readonly hosts: readonly AppHost[];
}

/** @param name "" for all applications. @throws {CommandFailure} if the named application is not found. */
export async function askForApps(
  client: RpcClient,
  name: string,
): Promise<{ apps: AppState[]; deployed: Deployed }> {
  const [deployed, found] = await orFailIfUnsupported(
    "Error querying agent",
    Promise.all([client.ask("deployed", { name, withHistory: false }), client.services("")]),
  );
  const { services } = stateOf(found);
  const names = name === "" ? await deployedNames(client, deployed) : [name];
  const apps = names.map((each) => ({ name: each, hosts: hostsOf(each, deployed, services) }))
    .filter(({ hosts }) => hosts.some(({ processes }) => processes.length > 0));
  if (name === "" || apps.length > 0) return { apps, deployed };
  throw new CommandFailure(`No application named ${name} found. 'serf app status' lists the applications`);
}

/** Only live hosts report deployments. If an application has none, its retained value or last rollout still names it. */
async function deployedNames(client: RpcClient, { deployments, rollouts }: Deployed): Promise<string[]> {
  const values = await orFail("Error querying agent", client.retained());
  return [...new Set([...deployments, ...rollouts, ...values].map(({ name }) => name))].sort(compareBytewise);
}

function hostsOf(app: string, deployed: Deployed, services: readonly ServiceState[]): AppHost[] {
  const runs = runsByMember(deployed.deployments.find(({ name }) => name === app));
  const unanswered = new Set([...deployed.down, ...deployed.silent, ...deployed.cut]);
  const parts = services.flatMap((service) => {
    const name = processIn(service.name, app);
    return name === undefined ? [] : service.parts.map((part) => ({ ...part, name }));
  }).filter(({ member, condition }) =>
    runs.has(member) || unanswered.has(member) || condition === "left" || condition === "restarting"
  );
  const byMember = Map.groupBy(parts, ({ member }) => member);
  return [...new Set([...runs.keys(), ...byMember.keys()])].sort(compareBytewise).map((member) => ({
    member,
    hasAnswered: runs.has(member),
    run: runs.get(member),
    processes: (byMember.get(member) ?? []).map(({ name, condition }) => ({ name, health: condition })),
  }));
}

function runsByMember(deployment: Deployment | undefined): Map<string, RunGroup | undefined> {
  const { catchingUp = [], runs = [] } = deployment ?? {};
  const byMember = new Map<string, RunGroup | undefined>(catchingUp.map((member) => [member, undefined]));
  for (const run of runs.filter(({ hasNotBegun }) => !hasNotBegun).reverse()) {
    for (const member of run.members) byMember.set(member, run);
  }
  return byMember;
}
