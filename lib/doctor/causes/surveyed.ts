/**
 * Defines a cluster-wide summary of deployments. The summary supplements the reports from individual agents.
 *
 * The other files in this folder use the summary and the reports to work out why a service broke:
 * - host_faults.ts groups related symptoms.
 * - last_change.ts identifies what changed before the failure.
 * - spread.ts and timing.ts compare hosts.
 * - remedy.ts chooses the advice.
 * - fault_text.ts formats the result.
 */

export interface SurveyedRelease {
  readonly version: string;
  readonly files?: string;
  readonly by: string;
  readonly from: string;
  readonly ageMs: number;
  /** Missing if it is unknown. */
  readonly isSelection?: boolean;
  readonly isRetained: boolean;
  readonly isTakenBack: boolean;
}

/** The hosts on which the last runs have one version and one result. */
export interface SurveyedRuns {
  readonly members: readonly string[];
  readonly version: string;
  /** The id of the set of files; "" for none. */
  readonly files: string;
  readonly state: string;
  /** True if it is the version of the last release. */
  readonly isLastRelease: boolean;
  /** Rolls this version out. @returns undefined if no command line can carry it, or if it might install other files. */
  command(flags: readonly string[]): string | undefined;
}

export interface SurveyedDeployment {
  readonly name: string;
  /** Members before version 1.6.0 know no releases. */
  readonly release: SurveyedRelease | undefined;
  /** The newest first. */
  readonly runs: readonly SurveyedRuns[];
  /**
   * The id of the set that a rollout of the retained payload would install without `-file`. "" for none; undefined if that
   * is unknown.
   */
  readonly defaultFiles: string | undefined;
  /** The hosts that have a handler with `retained`. */
  readonly catchingUp: readonly string[];
}

export function runsOn(deployment: SurveyedDeployment | undefined, member: string): SurveyedRuns | undefined {
  return deployment?.runs.find(({ members }) => members.includes(member));
}
