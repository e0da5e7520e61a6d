/** Finds the version's files and the secrets for a run on this host. See files.md for the rules. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { MAY_BE_SECRET } from "../../base/recognized_texts.ts";
import { versionIn } from "../../retained/entry.ts";
import { isOrdered, originOf } from "../../retained/revision.ts";
import { rolloutCommandOrPattern, selectionFlags } from "../model/advised_command.ts";
import type { SentSet } from "../model/origins.ts";
import type { RunRequest } from "../model/run_request.ts";
import { versionText } from "../model/run_text.ts";
import { awaitedText, sendingCommand, UNLISTED_ADVICE } from "../model/secret_text.ts";
import { DROPPED } from "../model/sends.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { MarkedRun } from "../records/marked_runs.ts";
import type { ChosenSecret } from "../secrets/choice.ts";
import { chooseSecrets } from "../secrets/host_choice.ts";
import type { LocalSecrets } from "../secrets/local_secrets.ts";
import { grantedSends, mayHideSecret } from "../secrets/migration.ts";
import { EMPTY_SET } from "./empty_set.ts";
import { buildsOf, runningWith, setOf } from "./set_policy.ts";
import { type FoundSet, REPEATED_MAX, type SetSearch } from "./set_search.ts";

/** Waiting does not help against this error. The message says how to continue. */
export class RefusedFiles extends Error {}

export interface AdmissionHost {
  readonly cluster: Cluster;
  readonly runs: readonly MarkedRun[];
  readonly search: SetSearch;
  readonly secrets: LocalSecrets;
  /** The ID of the retained value's set. */
  readonly retained: string | undefined;
  readonly needsSignature: boolean;
  /** Called when a catch-up has found the retained value's set, even if the host then refuses it. */
  onRetainedSet(set: SentSet): void;
}

export interface Admitted {
  readonly set: SentSet;
  /** The secrets inside a set that predates them. The host ignores these copies. */
  readonly hidden: readonly string[];
  readonly secrets: readonly ChosenSecret[];
}

/**
 * @returns undefined if no member has the version's files.
 * @throws {RefusedFiles}
 * @throws {Error} if the host must wait for a secret.
 */
export async function admit(local: AdmissionHost, request: RunRequest): Promise<Admitted | undefined> {
  const found = await findSet(local, request);
  if (found === undefined) return undefined;
  const { set, witnesses } = found;
  const { name, trigger, intent, secrets: command, sends } = request;
  const { self } = local.cluster;
  const hiddenBy = (secrets: ReadonlySet<string>) =>
    set.files.map((file) => file.name).filter((file) => secrets.has(file));
  local.secrets.log.add(name, sends ?? []);
  // Members that run 2.0.0 tell whom a secret was for only through the set's origins.
  for (const { name: file, key } of trigger === "rollout" ? [] : set.origins?.files ?? []) {
    if (local.secrets.filesOf(name).has(file)) local.secrets.log.add(name, grantedSends(set, file, key));
  }
  const { secrets, awaited, inquiry } = await chooseSecrets(local.cluster, local.secrets, {
    name,
    witnesses,
    command,
    peersMax: REPEATED_MAX,
    decide: (all, host, { files }) =>
      intent === "rollback"
        ? all.chooseForRollback(host, hiddenBy(files), local.needsSignature ? set.id : undefined)
        : all.choose(host, hiddenBy(files)),
  });
  const hidden = hiddenBy(inquiry.files);
  if (trigger === "rollout" && command === undefined && hidden.length + awaited.length + secrets.length > 0) {
    throw new RefusedFiles(
      `'${name}' has secrets, so this host needs a leader with version 3.0.0 or later. ` +
        `Run the command on an upgraded host, or use -node to select only hosts that run the version of ${request.from}`,
    );
  }
  if (sends === undefined && !witnesses.some((member) => inquiry.answers.has(member))) {
    throw new Error(`${witnesses[0]} did not say which secrets this version needs. Check that agent`);
  }
  if (trigger !== "rollout" && !inquiry.hosts.some(({ listed }) => listed)) {
    checkUnlisted(local, request, set, inquiry.files);
  }
  if (awaited.length > 0) {
    const advice = sendingCommand(name, versionIn(request), awaited, [self]);
    throw new Error(awaitedText(awaited, "this host", advice));
  }
  // A rollout's own sends may not have reached this host any other way.
  const used = command?.sends.filter(({ id }) => secrets.some(({ send }) => send === id)) ?? [];
  local.secrets.log.add(name, used, true);
  return {
    set,
    hidden,
    secrets: secrets.map(({ set, ...use }) => ({ ...use, ...use.key !== DROPPED && set && { set } })),
  };
}

/**
 * In a rollout, the leader usually specifies the set. A catch-up to a rollout accepts only that rollout's set, because
 * the same payload with different files is a different version. Otherwise, the host chooses among the payload's builds.
 */
async function findSet(local: AdmissionHost, request: RunRequest): Promise<FoundSet | undefined> {
  const { trigger, name, revision, files, from, intent, hasNoFiles, isForSecrets } = request;
  const { version } = versionIn(request);
  const wanted = { name, version, ...isOrdered(revision) && { revision: revision! } };
  const witnesses = [isForSecrets ? local.cluster.self : from];
  if (hasNoFiles || intent === "rollback" && !files) return { set: EMPTY_SET, witnesses };
  if (files) {
    const set = await local.search.byId({ ...wanted, id: files }, from);
    return set && { set, witnesses };
  }
  if (trigger === "catch-up" && originOf(revision!) === "rollout") {
    const found = await local.search.byRevision(wanted);
    if (found !== undefined) local.onRetainedSet(found.set);
    return found;
  }
  const { match, known, witnessesOf } = await local.search.forEvent(wanted);
  const own = runningWith(local.runs, version)?.recorded;
  const [build, other] = buildsOf(known, own ? [setOf(own)?.id ?? ""] : [], local.retained);
  if (other !== undefined) {
    const flags = selectionFlags({ filterNodes: [local.cluster.self], filterTags: {} });
    const command = rolloutCommandOrPattern(flags, name, versionIn(request));
    throw new RefusedFiles(
      `other hosts run several builds of ${versionText({ version })}. ` +
        `To choose one, add its files with -file to \`${command}\``,
    );
  }
  const set = build?.set ?? match;
  if (set !== undefined && trigger === "catch-up") local.onRetainedSet(set);
  return set && { set, witnesses: trigger === "rollout" ? witnesses : witnessesOf(set) };
}

/** Without a `secrets` key, any one of several files may be another host's secret. @throws {RefusedFiles} */
function checkUnlisted(
  { runs }: AdmissionHost,
  request: RunRequest,
  set: SentSet,
  secrets: ReadonlySet<string>,
): void {
  const own = (runs.findLast(({ state }) => state === "ok") ?? runs.at(-1))?.recorded.files;
  if (own?.id === set.id) return;
  const isEvent = request.trigger === "event" || originOf(request.revision!) !== "rollout";
  const hasSeveral = set.files.filter(({ name }) => name !== SIGNATURE_FILE && !secrets.has(name)).length > 1;
  if (isEvent && own && hasSeveral || [set, own].some((each) => each && mayHideSecret(each, secrets))) {
    throw new RefusedFiles(
      `${versionText(versionIn(request))} has several files, ${MAY_BE_SECRET}. ${UNLISTED_ADVICE}`,
    );
  }
}
