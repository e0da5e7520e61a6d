/**
 * Defines capability levels. An agent includes its level in replies, to tell other members which deployment features it
 * supports. Each level adds to the previous one:
 *
 * 1. Serf 1.3.0: rollouts and retained values.
 * 2. Serf 1.4.0: deployment records, leases, monitoring updated hosts, and resuming after a restart.
 * 3. Serf 1.5.0: rollbacks, recording failures detected by the coordinating agent, and reporting lost leases.
 * 4. Serf 1.6.0: recording releases, and tracking which releases each rollback undoes.
 */
export const Capability = { rollouts: 1, records: 2, rollbacks: 3, releases: 4 } as const;
export const OWN_CAPABILITY: number = Capability.releases;

/** The agent version that introduced each capability level, lowest level first. */
const AGENT_VERSIONS = ["1.3.0", "1.4.0", "1.5.0", "1.6.0"];

/**
 * The fields that reveal the sender's capability level in a plan, host facts, survey reply or report. A missing field
 * may also appear as 0 or false.
 */
interface CapabilityFields {
  readonly capability?: number;
  readonly id?: number;
  readonly tags?: unknown;
  readonly isKnown?: boolean;
  readonly deployed?: unknown;
}

/**
 * Versions before 1.5.0 don't send a capability level, so it is inferred from a field that 1.4.0 sends and 1.3.0 does
 * not. The field is different for each kind of reply.
 */
export function capabilityOf({ capability, id, tags, isKnown, deployed }: CapabilityFields): number {
  return capability || (id || tags || isKnown || deployed ? Capability.records : Capability.rollouts);
}

export function firstAgentVersionWith(capability: number): string {
  return AGENT_VERSIONS[capability - 1]!;
}
