/** Checks a single config file for invalid JSON, unknown keys and values of the wrong type. */
import { errorText } from "../../base/error_text.ts";
import { GoJsonError } from "../../base/go_json.ts";
import { describeSyntaxFault } from "../../agent/json_fault.ts";
import { nearestWord } from "../../base/spelling.ts";
import { adviceOnType } from "./advice.ts";
import { type OptionField, WITHOUT_EFFECT } from "../../agent/config/agent_options.ts";
import { findConfigFaults } from "../../agent/config/config_decoder.ts";
import { type ConfigValue, OPTION_ENTRIES } from "../../agent/config/config_layer.ts";
import { findDroppedText, FINDINGS_MAX } from "../../agent/config/dropped_text.ts";
import { KeyLines } from "../../agent/config/key_lines.ts";

/** An error or a warning about a configuration file. */
export interface FileFinding {
  readonly file: string;
  /** The number of the line, counted from 1. Undefined if it is unknown. */
  readonly line?: number | undefined;
  readonly key?: string;
  readonly text: string;
  /** What to do, if the text does not say it. */
  readonly advice?: string | undefined;
  /** True if an agent can start in spite of this fault. */
  readonly isWarning?: true;
}

/**
 * An option and its correctly typed value in a config file. Each list item is a separate setting, and an empty list
 * counts as one setting.
 */
export interface Setting {
  readonly file: string;
  readonly line: number | undefined;
  readonly key: string;
  readonly field: OptionField;
  readonly value: ConfigValue;
}

/**
 * Returns the settings with a value of the correct type.
 * @param json the text of the file.
 * @param findings receives syntax errors, unknown keys and
 * values of a wrong type.
 */
export function readSettingsOf(file: string, json: string, findings: FileFinding[]): Setting[] {
  try {
    const { layer, faults, durationFaults } = findConfigFaults(json);
    const lines = new KeyLines(json);
    const all = [...faults, ...durationFaults];
    if (all.length > FINDINGS_MAX) {
      const text = `has ${all.length} errors, of which ${FINDINGS_MAX} are shown`;
      findings.push({
        file,
        text,
        advice: "If it is not a config file, move it out of the config directory",
      });
    }
    for (const { key, wanted, reason } of all.slice(0, FINDINGS_MAX)) {
      const text = reason ?? (wanted === undefined ? unknownKeyText(key) : `must be ${wanted}`);
      findings.push({ file, line: lines.of(key), key, text, advice: adviceOnType(key) });
    }
    for (const { isFault, ...dropped } of findDroppedText(json, lines)) {
      findings.push(isFault ? { file, ...dropped } : { file, ...dropped, isWarning: true });
    }
    const setting = (field: OptionField, key: string, value: ConfigValue) => {
      return { file, line: lines.of(key), key, field, value };
    };
    return OPTION_ENTRIES.flatMap(([field, { key }]) => {
      const value = layer[field];
      if (value === undefined) return [];
      if (!Array.isArray(value) || value.length === 0) return [setting(field, key!, value)];
      return value.map((item, index) => setting(field, `${key}[${index}]`, [item]));
    });
  } catch (error) {
    if (error instanceof GoJsonError) {
      findings.push({
        file,
        text: error.message,
        ...describeSyntaxFault(json, error, '{"OPTION": "VALUE"}'),
      });
    } else findings.push({ file, text: errorText(error), advice: "Enclose the options in { and }" });
    return [];
  }
}

/** Suggests the key that the user probably meant. Also recognizes flag names. Never suggests an option that has no effect. */
function unknownKeyText(key: string): string {
  const flag = key.toLowerCase().replaceAll("_", "-");
  const sameFlag = OPTION_ENTRIES.find(([, option]) => option.flag === flag)?.[1];
  if (sameFlag !== undefined && sameFlag.key === undefined) return `unknown key. Use the flag -${flag}`;
  const useful = OPTION_ENTRIES.filter(([field]) => !Object.hasOwn(WITHOUT_EFFECT, field));
  const keys = useful.flatMap(([, option]) => option.key ?? []);
  const longer = keys.filter((other) => other.endsWith(`_${key.toLowerCase()}`));
  const nearest = sameFlag?.key ?? nearestWord(key, keys) ?? (longer.length === 1 ? longer[0] : undefined);
  return nearest === undefined ? "unknown key" : `unknown key. Did you mean '${nearest}'?`;
}
