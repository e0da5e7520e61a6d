/** Finds out what `serf rollback NAME` would do, so that no advice suggests a command that would refuse. */
import { errorText } from "../../base/error_text.ts";
import type { Deployments } from "../../deploy/deployments.ts";
import { OPTIONS, type SentOptions } from "../../deploy/model/options.ts";
import { absentTexts, hasNothingToDo } from "../../deploy/model/outcome.ts";
import type { RolloutPlan } from "../../deploy/model/progress.ts";
import { advise } from "../../doctor/advice.ts";
import type { Finding } from "../../doctor/finding.ts";
import { rollbackCommand, type RollbackPreview } from "../../report/deployments.ts";

const UNSET = { flag: false, amount: "", duration: "", milliseconds: 0 };

/** The request of a dry run without other flags. */
export const PLAIN_DRY_RUN = {
  ...Object.fromEntries(OPTIONS.map(([key, { kind }]) => [key, UNSET[kind]])) as SentOptions,
  filterNodes: [],
  filterTags: new Map<string, string>(),
  dryRun: true,
};

type Planner = Pick<Deployments, "planRollback">;

export function previewRollback(deployments: Planner, name: string): Promise<RollbackPreview> {
  return deployments.planRollback({ ...PLAIN_DRY_RUN, name }).then(
    ({ plan }) => previewOf(plan),
    (error) => ({ outcome: "refused", refusal: errorText(error) }),
  );
}

export function previewOf(plan: RolloutPlan): RollbackPreview {
  // A host that isn't answering may have the version.
  return { outcome: hasNothingToDo(plan) && absentTexts(plan).length === 0 ? "needless" : "possible" };
}

/** Replaces each suggestion of a rollback that would be refused with the reason. @param names the deployments. */
export async function withoutRefusedRollbacks(
  findings: readonly Finding[],
  names: readonly string[],
  deployments: Planner,
): Promise<readonly Finding[]> {
  let checked = findings;
  for (const name of names) {
    const command = advise`\`${rollbackCommand(name)}\``;
    if (!findings.some(({ advice }) => advice.includes(command))) continue;
    const { refusal } = await previewRollback(deployments, name);
    if (refusal === undefined) continue;
    const reason = advise`A rollback would be refused: ${refusal}.`;
    checked = checked.map((finding) => {
      const sentences = finding.advice.split(/(?<=\.) (?=[A-Z])/);
      return {
        ...finding,
        advice: sentences.map((each) => each.includes(command) ? reason : each).join(" "),
      };
    });
  }
  return checked;
}
