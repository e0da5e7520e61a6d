/** Defines a client's rollout request, validates it, and converts it to rollout settings. */
import { formatGoDuration, parseGoDuration } from "../../base/go_duration.ts";
import { FLAG, listOf, mapOf, NUMBER, objectOf, type Of, type Schema, TEXT } from "../../base/schema.ts";
import { encodePayload } from "./entry.ts";
import { userOf } from "./labels.ts";
import { AUTO, type CheckedOptions, type Option, OPTIONS, type SentOptions } from "./options.ts";
import { versionOf } from "./payload_version.ts";
import { KEPT_FILES } from "./progress.ts";
import type { RollbackMark } from "./release.ts";
import { REVISION, type Revision } from "./revision.ts";
import { decodeIdentityKey, identityKey, identityOf } from "./version_identity.ts";

/** What a roll-out and a rollback have in common. */
export interface CommonRequest extends Partial<SentOptions> {
  readonly name: string;
  readonly filterNodes: readonly string[];
  readonly filterTags: ReadonlyMap<string, string>;
  readonly user?: string;
  readonly dryRun?: boolean;
}

export interface RolloutRequest extends CommonRequest {
  readonly payload: Uint8Array | null;
  /** The id of the set that the client has uploaded. */
  readonly files?: string | undefined;
  /** The names of the uploaded files. */
  readonly namedFiles?: readonly string[] | undefined;
}

export interface RollbackRequest extends CommonRequest {
  /** The version to go to. Without it, the records decide. */
  readonly version?: string | undefined;
}

const SCHEMAS = { flag: FLAG, amount: TEXT, duration: NUMBER, milliseconds: NUMBER };
const OPTION_SCHEMAS = Object.fromEntries(
  OPTIONS.map(([, { setting, kind }]) => [setting, SCHEMAS[kind]]),
) as {
  readonly [Key in keyof CheckedOptions]: Schema<CheckedOptions[Key]>;
};

/** A request after its validation, with all defaults filled in. `checkMs` is 0 if each host decides. */
export const SETTINGS = objectOf({
  name: TEXT,
  /** In base64. */
  payload: TEXT,
  version: TEXT,
  /** The id of its set of files; "" for none. */
  files: TEXT,
  namedFiles: listOf(TEXT),
  kept: KEPT_FILES,
  /** What the plan must say about the kept files. */
  keptWarning: TEXT,
  by: TEXT,
  filterNodes: listOf(TEXT),
  filterTags: mapOf(TEXT),
  /** For a rollback: the members that stay selected, although their tags may no longer match. */
  alsoNodes: listOf(TEXT),
  /** The keys (see `identityKey`) of the versions that a rollback takes back. Any other roll-out has none. */
  takesBack: listOf(TEXT),
  /** For a rollback: its first release, and whether the user has named the version. See `ROLLBACK_MARK`. */
  since: REVISION,
  hasNamedVersion: FLAG,
  /** True for the rollback that `-auto-rollback` has started. */
  isAutomatic: FLAG,
  ...OPTION_SCHEMAS,
}, ["kept", "keptWarning", "alsoNodes", "since", "hasNamedVersion", "isAutomatic"]);
export type Settings = Of<typeof SETTINGS>;

/** @throws {Error} for an invalid request. */
export function settingsOf(request: RolloutRequest): Settings {
  const { name, payload, filterNodes, filterTags, user = "" } = request;
  const options = Object.fromEntries(
    OPTIONS.map(([key, option]) => [option.setting, checkOption(option, request[key])]),
  ) as CheckedOptions;
  if (amountOf(options.batch, 100) === 0) throw new Error("The batch size must be at least 1");
  return {
    name,
    payload: encodePayload(payload),
    version: versionOf(payload),
    files: request.files ?? "",
    namedFiles: request.namedFiles ?? [],
    by: userOf(user),
    filterNodes,
    filterTags: Object.fromEntries(filterTags),
    takesBack: [],
    ...options,
  };
}

/** Resets the options that a rollback lacks to their defaults. */
export function withoutForwardOptions(settings: Settings): Settings {
  const forward = OPTIONS.map(([, option]) => option).filter(({ isForwardOnly }) => isForwardOnly);
  const defaults = forward.map((option) => [option.setting, checkOption(option, undefined)]);
  return { ...settings, ...Object.fromEntries(defaults) };
}

export function isRollback({ takesBack }: Pick<Settings, "takesBack">): boolean {
  return takesBack.length > 0;
}

export function hasSelection({ filterNodes, filterTags }: Settings): boolean {
  return filterNodes.length + Object.keys(filterTags).length > 0;
}

/** Makes a rollback of these settings. If the mark has a named version, that must be the version of the settings. */
export function withMark(settings: Settings, { versions, to, since }: RollbackMark): Settings {
  return {
    ...settings,
    takesBack: versions.map(identityKey),
    ...since && { since },
    ...to && { hasNamedVersion: true },
  };
}

/** What a rollback takes back. @param until its revision; undefined before its first turn. */
export function markOf(settings: Settings, until: Revision | undefined): RollbackMark {
  const { takesBack, since, hasNamedVersion } = settings;
  return {
    versions: takesBack.map(decodeIdentityKey),
    ...hasNamedVersion && { to: identityOf(settings) },
    ...since && { since },
    ...until && { until },
  };
}

/** Reads a valid amount, such as `2` or `25%`. @param round rounds the result of a share. */
export function amountOf(text: string, total: number, round: (share: number) => number = Math.floor): number {
  return text.endsWith("%") ? round(total * parseInt(text) / 100) : parseInt(text);
}

function checkOption(option: Option, sent: string | number | boolean | undefined): string | number | boolean {
  switch (option.kind) {
    case "flag":
      return Boolean(sent);
    case "amount": {
      const text = `${sent || option.default}`;
      return text === AUTO && option.default === AUTO ? "" : checkAmount(text, option.what);
    }
    case "milliseconds":
      return checkTime(Number(sent ?? 0), option);
    case "duration": {
      const ms = sent ? checkTime(parseGoDuration(`${sent}`), option) : option.defaultMs;
      return ms === 0 && option.isZeroDefault ? option.defaultMs : ms;
    }
  }
}

function checkAmount(text: string, what: string): string {
  if (/^\d{1,6}%?$/.test(text) && !(text.endsWith("%") && parseInt(text) > 100)) return text;
  throw new Error(`Invalid ${what}: use a number such as 2, or a percentage such as 25%`);
}

function checkTime(ms: number, { msMax, what }: { readonly msMax: number; readonly what: string }): number {
  if (ms < 0) throw new Error(`The ${what} cannot be negative. Use a duration such as 30s`);
  if (ms > msMax) {
    throw new Error(`The ${what} must be at most ${formatGoDuration(msMax).replace("0m0s", "")}`);
  }
  return ms;
}
