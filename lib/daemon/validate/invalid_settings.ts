/**
 * Finds the settings that would prevent an agent from starting.
 *
 * The settings are added to the defaults one at a time, and the agent's startup checks run after each one. A setting
 * that fails is reported and dropped, so that one error does not hide the others. The order is that of the option
 * table, in which every option follows the options that it depends on.
 *
 * Adding a list item by item would take quadratic time. Instead, a list is added as a whole, and bisected only if it
 * causes an error or a warning.
 */
import { AGENT_OPTIONS, type OptionField } from "../../agent/config/agent_options.ts";
import { type ConfigValues, DEFAULTS, mergeLayers } from "../../agent/config/config_layer.ts";
import { checkValues } from "../../agent/config/config_validate.ts";
import { emptyOptionError } from "../../agent/config/empty_protections.ts";
import { attempt } from "../../base/attempt.ts";
import type { Platform } from "../../platform/platform.ts";
import { ConfigError, DEPRECATION_PREFIX, WARNING_PREFIX } from "../../support/config_error.ts";
import { adviceOn } from "./advice.ts";
import { findCheckWarnings } from "./check_warnings.ts";
import { FINDINGS_MAX } from "../../agent/config/dropped_text.ts";
import type { FileFinding, Setting } from "./file_faults.ts";
import { checkStart } from "./start_check.ts";

const NOTICE_PREFIX = new RegExp(`^(?:${DEPRECATION_PREFIX}|${WARNING_PREFIX})`);

/** A single setting, or several items of the same list. Never empty. */
type Batch = readonly Setting[];

/** Turns the warnings about empty security options into errors, where the agent would refuse them. */
export function withEmptyOptionErrors(
  findings: readonly FileFinding[],
  settings: readonly Setting[],
  platform: Platform,
): FileFinding[] {
  const values = batchesOf(settings).reduce(withBatch, DEFAULTS);
  return findings.map((finding) => {
    const text = emptyOptionError(finding, values, platform);
    const { isWarning: _, ...place } = finding;
    return text === undefined ? finding : { ...place, text };
  });
}

export async function findInvalidSettings(
  settings: readonly Setting[],
  platform: Platform,
): Promise<FileFinding[]> {
  const batches = batchesOf(settings);
  // Later settings may override the invalid ones.
  const startsAnyway = (await tryStart(batches.reduce(withBatch, DEFAULTS), platform)).error === undefined;
  const trial = new Trial(platform);
  for (const batch of batches) await trial.add(batch, { errors: 0, warnings: 0 });
  const result = attempt(() => checkValues(trial.valid, platform, () => {}));
  return [
    ...trial.findings.map((finding): FileFinding => startsAnyway ? { ...finding, isWarning: true } : finding),
    ...result === undefined ? [] : findCheckWarnings(settings, result, platform.files),
  ];
}

class Trial {
  /** The defaults, merged with the settings that have passed so far. */
  valid = DEFAULTS;
  readonly findings: FileFinding[] = [];
  readonly #platform: Platform;
  readonly #seen = new Set<string>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** @param counts the findings so far in this batch's list. Each one costs a bisection, so they are limited. */
  async add(batch: Batch, counts: { errors: number; warnings: number }): Promise<void> {
    if (counts.errors >= FINDINGS_MAX) return;
    const values = withBatch(this.valid, batch);
    const { error, notices } = await tryStart(values, this.#platform);
    const warnings = counts.warnings < FINDINGS_MAX ? notices.difference(this.#seen) : new Set<string>();
    if (batch.length > 1 && (error !== undefined || warnings.size > 0)) {
      const half = Math.ceil(batch.length / 2);
      await this.add(batch.slice(0, half), counts);
      return await this.add(batch.slice(half), counts);
    }
    const { file, line, key } = batch[0]!;
    const warn = (text: string) => this.findings.push({ file, line, key, text, isWarning: true });
    for (const text of notices) this.#seen.add(text);
    for (const text of warnings) warn(text.replace(NOTICE_PREFIX, ""));
    if (warnings.size > 0 && ++counts.warnings === FINDINGS_MAX) warn("later items may have more warnings");
    if (error === undefined) return void (this.valid = values);
    this.findings.push({ file, line, key, text: error.message, advice: adviceOn(batch[0]!) });
    if (++counts.errors === FINDINGS_MAX) warn("later items were not checked. Fix these errors first");
  }
}

function batchesOf(settings: readonly Setting[]): Batch[] {
  const byField = Map.groupBy(settings, ({ field }) => field);
  return (Object.keys(AGENT_OPTIONS) as OptionField[]).flatMap((field): Batch[] => {
    const own = byField.get(field) ?? [];
    return Array.isArray(own[0]?.value) ? [own] : own.map((setting) => [setting]);
  });
}

function withBatch(values: ConfigValues, batch: Batch): ConfigValues {
  const { field, value } = batch[0]!;
  return mergeLayers(values, {
    [field]: Array.isArray(value) ? batch.map((item) => item.value).flat() : value,
  });
}

async function tryStart(
  values: ConfigValues,
  platform: Platform,
): Promise<{ error?: ConfigError; notices: Set<string> }> {
  const notices = new Set<string>();
  try {
    await checkStart(checkValues(values, platform, (text) => notices.add(text)), platform);
    return { notices };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return { error, notices };
  }
}
