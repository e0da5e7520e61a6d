/** Defines a client's rollout request, validates it, and converts it to rollout settings. */
import { omit } from "../../base/collections.ts";
import { formatGoDuration, parseGoDuration } from "../../base/go_duration.ts";
import { FLAG, listOf, mapOf, NUMBER, objectOf, type Of, type Schema, TEXT } from "../../base/schema.ts";
import { encodePayload } from "../../retained/entry.ts";
import { faultOfFiles, FILES_MAX } from "../../transfer/file_set.ts";
import { userOf } from "./labels.ts";
import { AUTO, type CheckedOptions, type Option, OPTIONS, type SentOptions } from "./options.ts";
import { versionOf } from "../../retained/payload_version.ts";
import { COMMAND_SECRETS } from "./sends.ts";
import { KEPT_FILES } from "./progress.ts";
import type { RollbackMark } from "./release.ts";
import { REVISION, type Revision } from "../../retained/revision.ts";
import { decodeIdentityKey, identityKey } from "./version_identity.ts";

/** What a rollout and a rollback have in common. */
export interface CommonRequest extends Partial<SentOptions> {
  readonly name: string;
  readonly filterNodes: readonly string[];
  readonly filterTags: ReadonlyMap<string, string>;
  readonly user?: string;
  readonly dryRun?: boolean;
}

export interface RolloutRequest extends CommonRequest {
  readonly payload: Uint8Array | null;
  /**
   * Set by `serf app`, with `keepFiles`: the ID of the set that the targets must still run when the lease is granted. An
   * uploaded `.env` is then an edit of this host's copy.
   */
  readonly keepFrom?: string | undefined;
  /** The names of the uploaded files. */
  readonly namedFiles?: readonly string[] | undefined;
  /** The names of the files to remove. */
  readonly drop?: readonly string[] | undefined;
  /** True if the user gave no `-retain` flag at all. */
  readonly retainsByDefault?: boolean | undefined;
}

export interface RollbackRequest extends CommonRequest {
  /** The version to restore. If omitted, it is chosen from the hosts' records. */
  readonly version?: string | undefined;
}

const SCHEMAS = { flag: FLAG, amount: TEXT, duration: NUMBER, milliseconds: NUMBER };
const OPTION_SCHEMAS = Object.fromEntries(
  OPTIONS.map(([, { setting, kind }]) => [setting, SCHEMAS[kind]]),
) as {
  readonly [Key in keyof CheckedOptions]: Schema<CheckedOptions[Key]>;
};

/** A validated request, with all defaults filled in. `checkMs` is 0 if each host uses its own check timeout. */
export const SETTINGS = objectOf({
  name: TEXT,
  /** In base64. */
  payload: TEXT,
  version: TEXT,
  /** The file set ID, or "" if there are no files. */
  files: TEXT,
  namedFiles: listOf(TEXT),
  /** The files given with `-drop`. */
  dropped: listOf(TEXT),
  /** If each host chooses a set of its own, `files` is "", and this is the ID of one of those sets. */
  someSet: TEXT,
  /** True if the version consists only of its payload and the secrets. */
  hasNoFiles: FLAG,
  secrets: COMMAND_SECRETS,
  kept: KEPT_FILES,
  by: TEXT,
  filterNodes: listOf(TEXT),
  filterTags: mapOf(TEXT),
  /** For a rollback: the members that stay selected, although their tags may no longer match. */
  alsoNodes: listOf(TEXT),
  /** The keys (see `identityKey`) of the versions that a rollback undoes. Empty unless this is a rollback. */
  takesBack: listOf(TEXT),
  /** For a rollback: the first release to undo, and whether the user named a version. See `ROLLBACK_MARK`. */
  since: REVISION,
  hasNamedVersion: FLAG,
  /** True for a rollback that undoes only secrets. */
  undoesRotation: FLAG,
  /** True for a rollback started by `-auto-rollback`. */
  isAutomatic: FLAG,
  /** True if the user gave a nonzero `-observe`, rather than relying on the default. */
  asksToObserve: FLAG,
  /** True if the user gave `-batch`. */
  hasBatch: FLAG,
  /** True for a rollout with a filter and `-retain`, whose version needs no retaining. `retain` is then false. */
  isRetainedAlready: FLAG,
  /** True without a `-retain` flag. The rollout replaces a retained value if it brings all hosts to its version. */
  retainsByDefault: FLAG,
  /** Why the files keep it from doing so. */
  retentionObstacle: TEXT,
  ...OPTION_SCHEMAS,
}, [
  "retainsByDefault",
  "retentionObstacle",
  "dropped",
  "someSet",
  "hasNoFiles",
  "secrets",
  "kept",
  "isRetainedAlready",
  "alsoNodes",
  "since",
  "hasNamedVersion",
  "undoesRotation",
  "isAutomatic",
  "asksToObserve",
  "hasBatch",
]);
export type Settings = Of<typeof SETTINGS>;

/** @throws {Error} for an invalid request. */
export function settingsOf(request: RolloutRequest): Settings {
  const { name, payload, filterNodes, filterTags, user = "" } = request;
  const options = Object.fromEntries(
    OPTIONS.map(([key, option]) => [option.setting, checkOption(option, request[key])]),
  ) as CheckedOptions;
  if (amountOf(options.batch, 100) === 0) throw new Error("The batch size must be at least 1");
  const { namedFiles = [], drop = [] } = request;
  const fault = drop.length === 0 ? "" : faultOfFiles(drop.map((name) => ({ name, bytes: 0 })), 0);
  if (fault !== "") {
    throw new Error(`-drop needs the name of a file, without a directory, at most ${FILES_MAX} times`);
  }
  const both = drop.find((file) => namedFiles.includes(file));
  if (both !== undefined) throw new Error(`${both} is given with both -file and -drop. Omit one of them`);
  return {
    name,
    payload: encodePayload(payload),
    version: versionOf(payload),
    files: "",
    namedFiles,
    ...drop.length > 0 && { dropped: drop },
    by: userOf(user),
    filterNodes,
    filterTags: Object.fromEntries(filterTags),
    takesBack: [],
    ...options,
    ...request.observe && options.observeMs > 0 && { asksToObserve: true },
    ...request.batch && { hasBatch: true },
    ...request.retainsByDefault && { retainsByDefault: true },
  };
}

/** Restores the defaults of the options that don't apply to rollbacks. */
export function withoutForwardOptions(forward: Settings): Settings {
  const withoutFiles = omit(forward, ["dropped", "someSet", "hasNoFiles", "secrets", "kept"]);
  const settings = omit(withoutFiles, ["isRetainedAlready", "retainsByDefault", "retentionObstacle"]);
  const options = OPTIONS.map(([, option]) => option).filter(({ isForwardOnly }) => isForwardOnly);
  const defaults = options.map((option) => [option.setting, checkOption(option, undefined)]);
  return { ...settings, ...Object.fromEntries(defaults) };
}

export function isRollback(
  { takesBack, undoesRotation = false }: Pick<Settings, "takesBack" | "undoesRotation">,
): boolean {
  return takesBack.length > 0 || undoesRotation;
}

/** True if a rollout changes only secrets. */
export function isRotation({ secrets }: Settings): boolean {
  return secrets?.sends.some(({ kind }) => kind === "rotation") ?? false;
}

export function hasSelection({ filterNodes, filterTags }: Settings): boolean {
  return filterNodes.length + Object.keys(filterTags).length > 0;
}

/** Turns these settings into rollback settings. If the mark names a version, the settings must have that version. */
export function withMark(settings: Settings, { versions, to, since }: RollbackMark): Settings {
  return {
    ...settings,
    takesBack: versions.map(identityKey),
    ...since && { since },
    ...to && { hasNamedVersion: true },
  };
}

/**
 * Builds the mark that identifies what a rollback undoes.
 * @param until the rollback's revision, or undefined before its first turn.
 */
export function markOf(settings: Settings, until: Revision | undefined): RollbackMark {
  const { takesBack, since, hasNamedVersion, version, files } = settings;
  return {
    versions: takesBack.map(decodeIdentityKey),
    ...hasNamedVersion && { to: { version, files } },
    ...since && { since },
    ...until && { until },
  };
}

/**
 * Converts a validated amount, such as `2` or `25%`, to a number of hosts.
 * @param round rounds the result if the amount is a percentage.
 */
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
