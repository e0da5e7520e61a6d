/**
 * Defines the capability level: a number that indicates which deployment features an agent supports. Agents include it
 * in their replies, so that other members know which features they can rely on.
 *
 * 1. Version 1.3.0 leads and runs rollouts, and retains values.
 * 2. Version 1.4.0 keeps records, grants leases, monitors updated hosts, and resumes a run after a restart.
 * 3. Version 1.5.0 supports rollbacks, records failures seen by the leader, and tells a leader when its lease is lost.
 * 4. Version 1.6.0 records releases, and which releases each rollback undoes.
 */
export const Capability = { rollouts: 1, records: 2, rollbacks: 3, releases: 4 } as const;
export const OWN_CAPABILITY: number = Capability.releases;

/** The version of the agent that has introduced each capability, in their order. */
const AGENT_VERSIONS = ["1.3.0", "1.4.0", "1.5.0", "1.6.0"];

/**
 * The fields that tell the capability in a plan, the facts of a host, an answer to a survey, or a report. A missing
 * field can also be 0 or false.
 */
interface CapabilityFields {
  readonly capability?: number;
  readonly id?: number;
  readonly tags?: unknown;
  readonly isKnown?: boolean;
  readonly deployed?: unknown;
}

/**
 * Versions before 1.5.0 send no number. For them, the result follows from one field that 1.4.0 sends and 1.3.0 does
 * not. Each kind of answer has its own such field.
 */
export function capabilityOf({ capability, id, tags, isKnown, deployed }: CapabilityFields): number {
  return capability || (id || tags || isKnown || deployed ? Capability.records : Capability.rollouts);
}

export function firstAgentVersionWith(capability: number): string {
  return AGENT_VERSIONS[capability - 1]!;
}
