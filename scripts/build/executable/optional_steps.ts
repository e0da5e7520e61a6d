/** Applies the build steps that improve an executable, but that it can run without. */
import { BuildError } from "./run.ts";

export interface OptionalStep<Recipe> {
  /** What went wrong if the step fails. */
  readonly failure: string;
  /** How the executable behaves without the step. */
  readonly effect: string;
  improve(recipe: Recipe): Promise<Recipe>;
}

export interface Executable<Recipe> {
  write(recipe: Recipe): Promise<void>;
  /** @throws {Error} if the executable does not run. */
  check(): Promise<unknown>;
}

/**
 * Rebuilds an executable with one step at a time, and undoes any step that fails or breaks the executable.
 *
 * @param recipe how the existing executable was built.
 * @returns a warning for each step that was undone.
 * @throws {BuildError} instead of undoing a step, if `isStrict` is set.
 */
export async function applyOptionalSteps<Recipe>(
  executable: Executable<Recipe>,
  recipe: Recipe,
  steps: readonly OptionalStep<Recipe>[],
  isStrict: boolean,
): Promise<string[]> {
  const warnings: string[] = [];
  for (const step of steps) {
    try {
      const improved = await step.improve(recipe);
      await executable.write(improved);
      await executable.check();
      recipe = improved;
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : cause;
      if (isStrict) throw new BuildError(`${step.failure}: ${reason}`, { cause });
      warnings.push(`${step.failure}, so ${step.effect}. Cause: ${reason}`);
      await executable.write(recipe);
    }
  }
  return warnings;
}
