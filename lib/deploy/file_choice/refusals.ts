/** Refuses a rollout whose files are not meant for a host, and says how to continue. See also kept_files_refusal.ts. */
import { ENV_FILE, SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { listNames } from "../../base/human_text.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { type Candidate, type HostFiles, isGranted } from "../file_sets/file_rule.ts";
import { fileFlags, filesText, rolloutCommandOrPattern, selectionFlags } from "../model/advised_command.ts";
import { ABSENT, differingFiles, type Grant, isFull, lineageOf, namesIn } from "../model/origins.ts";
import { isGoodRun } from "../model/release.ts";
import { renamedArchives } from "../model/renamed_archives.ts";
import type { Settings } from "../model/request.ts";
import { quoted, releaseOf, releasesOf, targetsOf } from "../rollback/history.ts";
import { payloadFilesOf } from "./payload_files.ts";
import type { TargetFiles } from "./target_files.ts";

/** The set that a host would get. */
interface Choice {
  readonly host: HostFiles;
  readonly next: Candidate;
}

/** `files` has the changes that are not meant for the host. */
interface Change extends Choice {
  readonly files: readonly string[];
}

/** @throws {Error} if a change is not meant for its host. */
export function checkChanges(settings: Settings, targets: TargetFiles, changes: readonly Change[]): void {
  const refused = changes.filter(({ files }) => files.length > 0);
  if (refused.length === 0) return;
  const hosts = listNames(refused.map(({ host }) => host.member));
  const files = [...new Set(refused.flatMap(({ files }) => files))].sort();
  const { next } = refused[0]!;
  if (settings.namedFiles.length > 0 || !files.some((name) => namesIn(next.origins).includes(name))) {
    const them = files.length === 1 ? "it" : "them";
    const sent = settings.namedFiles.length > 0 ? settings.namedFiles : changedFiles(changes);
    const keep = keepAdvice(
      settings,
      changes,
      [...sent, ...requiredFiles(settings, targets, changes)],
      files,
    );
    const forApp = files.includes(ENV_FILE) ? `. For 'serf app', send an empty ${ENV_FILE} instead` : "";
    throw new Error(
      `This rollout lacks the ${filesText(files)}, which ${hosts} would lose. ` +
        `To keep ${them}, ${keep}. ` +
        `To remove ${them}, add ${fileFlags(files, []).join(" ")}${forApp}`,
    );
  }
  throw new Error(
    `The files of ${quoted(next)} would change the ${
      filesText(files)
    } on ${hosts}, but were not sent there. ` +
      promotionAdvice(settings, targets, changes),
  );
}

/** Suggests the user's command with `-keep-files`, or one for each group if the hosts have different copies of a lacking file. */
function keepAdvice(
  settings: Settings,
  changes: readonly Change[],
  sent: readonly string[],
  lacking: readonly string[],
): string {
  const withFiles = changes.filter(({ host }) => host.present);
  // `-keep-files` would keep an archive that was only renamed, beside its successor.
  const renamed = withFiles.flatMap((
    { host, next },
  ) => [...renamedArchives(host.present!, next.origins).values()]);
  const own = { ...settings, dropped: [...new Set([...settings.dropped ?? [], ...renamed])] };
  const keysOf = (name: string) => new Set(withFiles.map(({ host }) => lineageOf(host.present!, name).key));
  if (lacking.every((name) => keysOf(name).difference(new Set([ABSENT])).size <= 1)) {
    return `run \`${commandWith(own, ["-keep-files", ...fileFlags(sent)])}\``;
  }
  const others = membersOf(changes.filter(({ host }) => !host.present));
  const rest = others.length === 0 ? "" : `, and then send all files to ${listNames(others)} with -node`;
  return `run \`${groupCommands(own, withFiles, sent)}\`${rest}`;
}

/** Explains that a retained value has only one set. */
export function differentSetsText(
  settings: Settings,
  targets: TargetFiles,
  choices: readonly Choice[],
): string {
  const groups = [...Map.groupBy(choices, ({ next }) => next).entries()];
  const where = groups.slice(0, 8).map(([next, same]) => `${quoted(next)} on ${listNames(membersOf(same))}`);
  const [first, ...others] = groups.map(([next]) => next.origins);
  const files = new Set(others.flatMap((other) => differingFiles(first!, other)));
  return `The targets have different files, and only one set can be retained: ${where.join("; ")}. ` +
    `Omit -retain. Or, to give all of them the same ${filesText([...files])}, run: ` +
    commandWith(settings, [
      "-keep-files",
      ...fileFlags([...files, ...changedFiles(choices), ...requiredFiles(settings, targets, choices)]),
    ]);
}

/** A refused file that was changed along with a payload may be code or a secret. Only the user knows which. */
function promotionAdvice(settings: Settings, targets: TargetFiles, changes: readonly Change[]): string {
  const rebuilt = changes.filter(({ host, files }) => !host.present && files.length > 0);
  if (rebuilt.length > 0) {
    const names = namesIn(rebuilt[0]!.next.origins);
    return `${sendText(names, rebuilt)}: ${commandFor(settings, rebuilt, fileFlags(names))}`;
  }
  const behind = changes.filter(({ host, files }) =>
    host.present && (files.length > 0 || host.runs.at(-1)?.version !== settings.version)
  );
  const refused = new Set(changes.flatMap(({ files }) => files));
  const changed = changedFiles(changes);
  const required = requiredFiles(settings, targets, behind);
  const code = changed.filter((name) => !refused.has(name));
  const mayBeCode = (name: string) =>
    code.length === 0 || changes.some(({ next }) => lineageOf(next.origins, name).codeOf !== undefined);
  const doubtful = [...new Set([...changed.filter(mayBeCode), ...required]).difference(new Set(code))];
  const all = fileFlags([...changed, ...requiredFiles(settings, targets, changes)]);
  const retain = settings.retain
    ? `Only files that all hosts have can be retained, as with \`${
      commandWith(settings, ["-keep-files", ...all])
    }\`. `
    : "";
  const codeOnly = groupCommands(settings, behind, code);
  if (doubtful.length === 0) return `${retain}To deploy only the code, run: ${codeOnly}`;
  const [send, files] = [sendText(doubtful, behind), filesText(doubtful)];
  const withDoubtful = groupCommands(settings, behind, [...code, ...doubtful]);
  return code.length === 0 || required.some((name) => doubtful.includes(name))
    ? `${retain}${send}: ${withDoubtful}`
    : `${retain}${send} \`${withDoubtful}\`. To leave the ${files} unchanged there, run \`${codeOnly}\``;
}

/** One command for each group of hosts that have the same files apart from those that are sent. */
function groupCommands(settings: Settings, changes: readonly Change[], sent: readonly string[]): string {
  const keyOf = ({ host: { present } }: Change) =>
    present?.files.filter(({ name, key }) => key !== ABSENT && !sent.includes(name))
      .map(({ name, key }) => `${name} ${key}`).sort().join();
  const flags = ["-keep-files", ...fileFlags(sent)];
  return Array.from(Map.groupBy(changes, keyOf).values(), (same) => commandFor(settings, same, flags)).join(
    " && ",
  );
}

function commandFor(settings: Settings, choices: readonly Choice[], flags: readonly string[]): string {
  return commandWith({ ...settings, retain: false, filterNodes: membersOf(choices), filterTags: {} }, flags);
}

function sendText(names: readonly string[], choices: readonly Choice[]): string {
  const copies = names.length === 1 ? "copy" : "copies";
  return `To send your ${copies} of the ${filesText(names)} to ${listNames(membersOf(choices))}, run`;
}

/** The files that the hosts would receive. */
function changedFiles(changes: readonly Choice[]): string[] {
  const names = changes.flatMap(({ host: { present }, next: { origins } }) =>
    present ? differingFiles(present, origins).filter((name) => namesIn(origins).includes(name)) : []
  );
  return [...new Set(names)];
}

/** The files that `-keep-files` does not keep for these hosts, because they once got the payload with files of its own. */
function requiredFiles(
  { version, dropped = [] }: Settings,
  { history, releases }: TargetFiles,
  choices: readonly Choice[],
): readonly string[] {
  if (choices.every(({ host }) => host.runs.findLast(isGoodRun)?.version === version)) return [];
  const hosts = new Map(membersOf(choices).map((member) => [member, history.hosts.get(member)!]));
  const { missing, ownSet } = payloadFilesOf({ ...history, hosts }, releases, version, dropped);
  return ownSet?.promoted ?? missing;
}

/**
 * New and returning hosts take the retained set, so a file may enter it only if it is meant for the hosts that are away.
 * They would refuse it, but the leader knows that already if they were targets of a release.
 * @param meant the grants of this rollout.
 * @returns undefined unless a file is not meant for such a host. `refusal` is for `-retain`, and `obstacle` for its default.
 */
export async function unmeantRetention(
  targets: TargetFiles,
  { origins }: Candidate,
  meant: readonly Grant[],
): Promise<{ refusal: string; obstacle: string } | undefined> {
  const { history, hosts } = targets;
  const { away, absent, value } = history;
  const known = targetsOf(releasesOf(history).filter(({ files }) => files));
  const members = away.filter((member) => known.has(member));
  if (members.length === 0) return undefined;
  const retained = value?.files ? await targets.describe({ ...value, holder: "" }) : undefined;
  const entering = namesIn(origins).filter((name) =>
    name !== SIGNATURE_FILE && (!retained || differingFiles(retained.origins, origins).includes(name))
  );
  const grants = [...origins.grants, ...meant].map(({ hosts, ...grant }) =>
    hosts === undefined || isFull(hosts) ? grant : { ...grant, hosts }
  );
  const isTaken = (name: string) =>
    hosts.some(({ present }) => present && differingFiles(present, origins).includes(name));
  // A release that has failed grants nothing, but the host may well have its files.
  const mayHave = (member: string, name: string) => {
    const last = targets.releases.findLast((release) => release.files && release.targets?.includes(member));
    return last !== undefined &&
      hosts.some(({ runs, present }) =>
        present && releaseOf(runs.at(-1)!, targets.releases) === last && runs.at(-1)!.files === last.files &&
        !differingFiles(present, origins).includes(name)
      );
  };
  const unmeantFor = (member: string) =>
    entering.filter((name) =>
      !isGranted(grants, name, member) &&
      !(absent.includes(member) && (isTaken(name) || mayHave(member, name)))
    );
  const [first, ...others] = members.filter((member) => unmeantFor(member).length > 0);
  if (first === undefined) return undefined;
  const files = [...new Set([first, ...others].flatMap(unmeantFor))];
  const remedy = absent.includes(first) ? `add ${fileFlags(files).join(" ")}` : "select all hosts";
  const rest = others.length === 0 ? "" : `, and likewise for ${listNames(others)}`;
  const offer = `would offer the ${filesText(files)} to ${listNames([first, ...others])} (unreachable), ` +
    `but that was not meant for ${others.length === 0 ? "it" : "them"}`;
  const prune = `If ${first} is gone for good, run \`${
    shellCommand("serf force-leave -prune", { name: first })
  }\`${rest}`;
  return {
    refusal: `-retain ${offer}. Omit -retain, or ${remedy}. ${prune}`,
    obstacle: `that ${offer}. To retain it, ${remedy}. ${prune}`,
  };
}

/** The user's command, with other flags for its files. */
function commandWith(settings: Settings, fileFlags: readonly string[]): string {
  const { name, payload, retain, autoRollback, skipCurrent, dropped = [] } = settings;
  const flags = [
    ...retain ? ["-retain"] : [],
    ...autoRollback ? ["-auto-rollback"] : [],
    ...skipCurrent ? ["-skip-current"] : [],
    ...selectionFlags(settings),
    ...fileFlags,
    ...dropped.map((file) => `-drop=${file}`),
  ];
  return rolloutCommandOrPattern(flags, name, { payload });
}

function membersOf(choices: readonly Choice[]): string[] {
  return choices.map(({ host }) => host.member);
}
