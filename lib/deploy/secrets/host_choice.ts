/** Lets a host find out which secrets it gets, by asking as few members as possible. */
import { shuffle } from "../../base/sampling.ts";
import { peersOf } from "../../peers/roster.ts";
import type { CommandSecrets } from "../model/sends.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Choice, Recipient, Secrets } from "./choice.ts";
import { type Inquiry, WITNESSES } from "./inquiry.ts";
import type { LocalSecrets } from "./local_secrets.ts";

export interface SecretsQuestion {
  readonly name: string;
  /** The members that have told of the version. */
  readonly witnesses: readonly string[];
  /** How many other members to ask at most. */
  readonly peersMax: number;
  /** Set in a rollout. Its leader has asked all members, so nobody else is needed unless a copy is missing. */
  readonly command?: CommandSecrets | undefined;
  /** The default is `Secrets.choose`. */
  decide?(secrets: Secrets, host: Recipient, inquiry: Inquiry): Choice;
}

export interface HostChoice extends Choice {
  readonly inquiry: Inquiry;
}

/** Asks the witnesses, and then other members in growing waves, until enough hosts have answered. */
export async function chooseSecrets(
  { roster, self, random }: Cluster,
  local: LocalSecrets,
  { name, witnesses, peersMax, command, decide = (secrets, host) => secrets.choose(host) }: SecretsQuestion,
): Promise<HostChoice> {
  const inquiry = local.inquiry(name);
  const others = peersOf(roster).filter((member) => !witnesses.includes(member));
  shuffle(others, random);
  const peers = [...witnesses.filter((member) => member !== self), ...others.slice(0, peersMax)];
  for (let [start, end] = [0, command ? 1 : WITNESSES];; [start, end] = [end, 2 * end + WITNESSES]) {
    await inquiry.ask(peers.slice(start, end), [self]);
    // Ask this host last, because the others may know of a secret that it has stored as a part of its version.
    await inquiry.ask([self]);
    const secrets = await inquiry.secrets(command);
    const host = secrets.hosts.get(self) ?? { name: self, groups: new Set(), runs: [], copies: [] };
    const choice = decide(secrets, host, inquiry);
    const isInformed = command !== undefined ||
      inquiry.hosts.filter(({ runs }) => runs.length > 0).length >= WITNESSES;
    const isComplete = choice.awaited.length === 0 && !choice.isLastResort;
    if (end >= peers.length || isInformed && isComplete) return { ...choice, inquiry };
  }
}
