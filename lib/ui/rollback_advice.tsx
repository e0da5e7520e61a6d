/** Says how to undo a failed rollout. The agent is asked first, because `serf rollback` can refuse. */
import type { RolloutView } from "../deploy/model/progress.ts";
import { rollbackCommand, type RollbackPreview } from "../report/deployments.ts";
import { useAnswer } from "./use_answer.ts";
import { Sentence } from "./visible_text.tsx";

interface AdviceProps {
  readonly view: RolloutView;
  /** True if any host has this rollout's version. If none does, a rollback would undo an earlier rollout. */
  readonly hasBegun: boolean;
  /** Changes whenever a rollback might do something else. */
  readonly state: string;
}

/** There is nothing to roll back after a first deployment or a repair. */
export function RollbackAdvice({ view, hasBegun, state }: AdviceProps) {
  const { name, end, rollback, autoRollback } = view;
  if ((rollback === undefined ? autoRollback?.end : end)?.isSignatureRejected) {
    return <p class="advice">To roll back, sign the earlier version and roll it out</p>;
  }
  if (autoRollback !== undefined) {
    if (autoRollback.end?.exitCode !== 1) return null;
    return <Command {...{ name, state }} purpose="To finish the rollback, repair the hosts and run" />;
  }
  if (end === undefined || end.isFirst || end.isRepair || !hasBegun) return null;
  // Don't suggest a command: the rollback may have specified hosts or a version, and the view does not say.
  if (rollback !== undefined) {
    return <p class="advice">To finish, repair the hosts and repeat the rollback</p>;
  }
  return <Command {...{ name, state }} purpose="To roll back, run" />;
}

function Command({ name, state, purpose }: { name: string; state: string; purpose: string }) {
  const preview = useAnswer<RollbackPreview>(`rollback-preview/${encodeURIComponent(name)}`, state);
  if (preview === undefined || preview?.outcome === "needless") return null;
  if (preview?.refusal !== undefined) {
    return (
      <p class="advice">
        <Sentence text={`A rollback would be refused: ${preview.refusal}`} />
      </p>
    );
  }
  return preview?.outcome === "possible"
    ? (
      <p class="advice">
        {purpose} <code>{rollbackCommand(name)}</code>
      </p>
    )
    : (
      <p class="advice">
        To see what a rollback would do, run <code>{rollbackCommand(name, ["-dry-run"])}</code>
      </p>
    );
}
