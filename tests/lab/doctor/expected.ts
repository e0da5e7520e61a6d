/** How the campaign for `serf doctor` writes down which findings are right for a fault. */

/**
 * A finding by its code. An expression stands for a finding that had no code when the lists were written. It matches
 * the text of the finding.
 */
export type FindingPattern = string | RegExp;

export interface ExpectedFindings {
  /** What happens in the cluster. */
  readonly what: string;
  /** One of these findings names the fault. Empty if there is nothing to report. */
  readonly right: readonly FindingPattern[];
  /** These findings are true, but do not name the fault. */
  readonly alsoTrue?: readonly FindingPattern[];
  /**
   * What a finding must name. Every other member is innocent.
   *
   * - `host`: the host with the fault.
   * - `link`: both ends of the link with the fault. The text must have both names.
   * - `group`: some members of the group with the fault.
   */
  readonly about: "host" | "link" | "group";
  /** True if the doctor is asked at the host with the fault, which cannot see other faults. The fault is then alone. */
  readonly isAlone?: true;
  /** True if another cluster runs beside this one. Both are some minutes old when the fault begins. */
  readonly needsOthers?: true;
}
