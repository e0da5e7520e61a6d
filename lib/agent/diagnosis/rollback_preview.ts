/** Finds out what `serf rollback NAME` would do, so that no advice suggests a command that would refuse. */
import { errorText } from "../../base/error_text.ts";
import type { Deployments } from "../../deploy/deployments.ts";
import { OPTIONS, type SentOptions } from "../../deploy/model/options.ts";
import { absentTexts, hasNothingToDo } from "../../deploy/model/outcome.ts";
import type { RolloutPlan } from "../../deploy/model/progress.ts";
import { advise } from "../../doctor/advice.ts";
import { UNDO_SECRET } from "../../doctor/causes/secret_remedy.ts";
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
  const outcome = hasNothingToDo(plan) && absentTexts(plan).length === 0 ? "needless" : "possible";
  return { outcome, ...plan.wayBack?.isRotation && { isRotation: true } };
}

/**
 * Replaces each suggestion of a rollback that would be refused, or would undo something else than the advice says.
 * @param names the deployments.
 */
export async function withoutRefusedRollbacks(
  findings: readonly Finding[],
  names: readonly string[],
  deployments: Planner,
): Promise<readonly Finding[]> {
  let checked = findings;
  for (const name of names) {
    const command = advise`\`${rollbackCommand(name)}\``;
    if (!findings.some(({ advice }) => advice.includes(command))) continue;
    const preview = await previewRollback(deployments, name);
    checked = checked.map((finding) => {
      const sentences = finding.advice.split(/(?<=\.) (?=[A-Z])/);
      return {
        ...finding,
        advice: sentences.map((each) => each.includes(command) ? corrected(each, name, preview) : each).join(
          " ",
        ),
      };
    });
  }
  return checked;
}

function corrected(sentence: string, name: string, { refusal, isRotation = false }: RollbackPreview): string {
  if (refusal !== undefined) return advise`A rollback would be refused: ${refusal}.`;
  if (sentence.startsWith(UNDO_SECRET) === isRotation) return sentence;
  if (!isRotation) return "If the secret is wrong, send the right copy to the same hosts.";
  // The earlier secret may have been revoked.
  return advise`A plain rollback would only undo the last change of a secret. To go back to an earlier version, name it: \`${
    rollbackCommand(name)
  } VERSION\`.`;
}
