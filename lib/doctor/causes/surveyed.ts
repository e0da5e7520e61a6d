/**
 * Defines a cluster-wide summary of deployments. The summary supplements the reports from individual agents.
 *
 * The other files in this folder use the summary and the reports to work out why a service broke:
 * - host_faults.ts groups related symptoms.
 * - last_change.ts identifies what changed before the failure.
 * - spread.ts and timing.ts compare hosts.
 * - secret_remedy.ts finds out whether a secret is to blame.
 * - remedy.ts chooses the advice.
 * - fault_text.ts formats the result.
 */
import type { SecretGroup } from "../../report/secrets.ts";

export interface SurveyedRelease {
  readonly version: string;
  readonly files?: string;
  readonly by: string;
  readonly from: string;
  readonly ageMs: number;
  /** Omitted if unknown. */
  readonly isSelection?: boolean;
  readonly isRetained: boolean;
  readonly isTakenBack: boolean;
}

/** A group of hosts whose latest runs have the same version and result. */
export interface SurveyedRuns {
  readonly members: readonly string[];
  readonly version: string;
  /** The file set ID, or "" if there are no files. Sets that differ only in a secret have the same ID here. */
  readonly files: string;
  readonly state: string;
  /** True if this is the version of the latest release. */
  readonly isLastRelease: boolean;
  readonly isRetained?: boolean;
  /**
   * Builds the command that rolls out this version.
   * @returns undefined if the version cannot be expressed on a command line, or the command might install other files.
   */
  command(flags: readonly string[]): string | undefined;
}

export interface SurveyedDeployment {
  readonly name: string;
  /** Undefined if no member has a record of a release. */
  readonly release: SurveyedRelease | undefined;
  /** Newest first. */
  readonly runs: readonly SurveyedRuns[];
  /**
   * The ID of the file set that a rollout of the retained payload would install without `-file`. "" if there are no
   * files, and undefined if unknown.
   */
  readonly defaultFiles: string | undefined;
  /** The hosts that have a handler with `retained`. */
  readonly catchingUp: readonly string[];
  readonly secrets?: readonly SecretGroup[];
  readonly isRollingOut?: boolean;
}

export function runsOn(deployment: SurveyedDeployment | undefined, member: string): SurveyedRuns | undefined {
  return deployment?.runs.find(({ members }) => members.includes(member));
}
