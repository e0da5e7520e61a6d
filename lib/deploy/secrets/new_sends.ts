/** Decides what a rollout adds to the list of sends, and refuses one that would give a host the wrong secret. Pure. */
import { ENV_FILE } from "../../app_contract/file_names.ts";
import { firstOfEach } from "../../base/collections.ts";
import { listNames } from "../../base/human_text.ts";
import {
  byPlace,
  byRank,
  DROPPED,
  hashesIn,
  isByName,
  isForAll,
  type Selector,
  selectorKey,
  type Send,
  shortHash,
  twinKey,
  withId,
} from "../model/sends.ts";
import { keyIn, lastSuccess, type Recipient, Secrets, selects } from "./choice.ts";
import { selectorText } from "./selector.ts";

/** A send whose `kind` is not decided yet. */
export type Draft = Omit<Send, "id" | "kind" | "isOk">;

/** A repeat adds nothing, if every selected host's copy already has that content and selector. */
export function isRepeat(secrets: Secrets, { file, key, to }: Draft): boolean {
  return selectedBy(secrets, to).every((host) => {
    const send = secrets.sendOf(host, file);
    return send?.isOk && send.key === key && selectorKey(send.to) === selectorKey(to);
  });
}

/** @param changesVersion true if the rollout gives another version to a host that has one. */
export function sendsOf(secrets: Secrets, drafts: readonly Draft[], changesVersion: boolean): Send[] {
  const changesSecret = drafts.some(({ file, key, to }) =>
    selectedBy(secrets, to).some((host) => (secrets.sendOf(host, file)?.key ?? DROPPED) !== key)
  );
  const kind = changesVersion ? "release" : changesSecret ? "rotation" : "echo";
  return drafts.map((draft) => withId({ ...draft, kind, isOk: false }));
}

/**
 * Refusal A: one secret for hosts that use different ones, even if they are down. A canary that got the new content by
 * `-node` doesn't count.
 * @param hasUnlisted true if the leader doesn't list some host of the recorded releases.
 * @returns who uses each copy, as text. There is a conflict if there is more than one group.
 */
export function groupsOf(secrets: Secrets, draft: Draft, hasUnlisted: boolean): string[] {
  const isCanary = ({ key, to, isMigrated }: Send) => key === draft.key && isByName(to) && !isMigrated;
  const copies = selectedBy(secrets, draft.to).map((host) => ({
    host,
    send: secrets.confirmedSendOf(host, draft.file),
  }))
    .filter(({ host, send }) => send ? !isCanary(send) : lastSuccess(host));
  const groups = Map.groupBy(copies, ({ send }) => send?.key ?? DROPPED);
  const others = unlistedSends(secrets, draft, hasUnlisted).filter((send) =>
    !isCanary(send) && !groups.has(send.key)
  );
  return [
    ...groups.values().map((same) => listNames(same.map(({ host }) => host.name))),
    ...firstOfEach(others, ({ key }) => key)
      .map(({ to }) => `hosts missing from the member list may use the one sent to ${selectorText(to)}`),
  ];
}

/**
 * A leader doesn't list hosts that went down before it started, or a day ago. A command for all running hosts may cover
 * them too, so this finds the copies that such hosts would still be using.
 */
function unlistedSends(secrets: Secrets, { file, to }: Draft, hasUnlisted: boolean): Send[] {
  const hosts = [...secrets.hosts.values()];
  if (isByName(to) || hosts.some((host) => host.runs.length > 0 && !selects(to, host))) return [];
  // A migrated send to a tag also names the hosts that it reached.
  const filterOf = (to: Selector) => to.tags ? JSON.stringify(to.tags) : selectorKey(to);
  const sends = secrets.sends.filter((send) => send.file === file && send.isOk && send.undone.length === 0);
  const since = sends.findLastIndex((send) => isForAll(send.to) || filterOf(send.to) === filterOf(to));
  const newest = new Map(sends.slice(Math.max(0, since)).map((send) => [filterOf(send.to), send]));
  const listed = new Set(hosts.flatMap(({ name, groups }) => [shortHash(name), ...groups]));
  const twins = new Set(sends.filter((send) => isByName(send.to)).map(twinKey));
  return [...newest.values()].filter((send) => {
    const other = send.to;
    if (isForAll(other)) return hasUnlisted && isForAll(to);
    if (isByName(other)) return !hashesIn(other).every((hash) => listed.has(hash));
    const isApart = Object.entries(other.tags!).some(([tag, value]) => (to.tags?.[tag] ?? value) !== value);
    return !isApart && !twins.has(twinKey(send)) && !listed.has(filterOf(other));
  });
}

/**
 * Refusal B: a promotion, if the version came with a new secret, and a target has an older one or none.
 * @param movers the targets that have worked with another payload.
 * @returns those that lack the secret.
 */
export function lackingSecret(
  secrets: Secrets,
  file: string,
  payload: string,
  movers: readonly Recipient[],
): string[] {
  const came = secrets.sends.filter((send) =>
    send.file === file && send.cameWith === payload && send.undone.length === 0
  );
  const keys = new Set(came.map(({ key }) => key));
  return movers.filter((host) => {
    const send = secrets.sendOf(host, file);
    return came.length > 0 && !keys.has(send?.key ?? DROPPED) && !(send && byRank(send, came[0]!) > 0);
  }).map(({ name }) => name);
}

/**
 * For `serf app env`: the sends that give hosts the `.env` that the editing host has, and those hosts.
 * @returns undefined if that host has missed a newer copy.
 */
export function sharedWith(
  secrets: Secrets,
  editor: Recipient,
): { sends: Send[]; hosts: string[]; isUnfinished: boolean } | undefined {
  const last = editor.runs.at(-1);
  // If the rollout of the editor's copy failed or was stopped, an edit is also for the hosts that it didn't reach.
  const used = last?.secrets.find(({ file }) => file === ENV_FILE)?.send;
  const attempted = secrets.sends.filter(({ id }) => id === used);
  const assumed = new Secrets(secrets.sends, [...secrets.hosts.values()], { sends: attempted, uploaded: [] });
  const sendOf = (host: Recipient) => assumed.sendOf(host, ENV_FILE);
  const key = keyIn(last, ENV_FILE);
  const own = sendOf(editor);
  if ((own?.key ?? DROPPED) !== key) return undefined;
  // A waiting host may belong to another group, unless only unfinished rollouts to the editor have sent a copy.
  const hasGroups = secrets.isInForce(ENV_FILE, ({ isOk, to }) => isOk || !selects(to, editor));
  const isWaiting = (host: Recipient) =>
    hasGroups && !host.isDown && host.runs.every((run) => keyIn(run, ENV_FILE) !== DROPPED) &&
    secrets.choose(host).awaited.includes(ENV_FILE);
  const keyOf = (host: Recipient) => sendOf(host)?.key ?? (isWaiting(host) ? undefined : DROPPED);
  const hosts = [...secrets.hosts.values()].filter((host) => keyOf(host) === key);
  return {
    sends: [...new Set(hosts.flatMap((host) => sendOf(host) ?? []))],
    hosts: hosts.map(({ name }) => name),
    isUnfinished: own?.isOk === false && last!.isOk,
  };
}

/**
 * An edit takes the place of each send. If a rollback undid an earlier edit on only some hosts, the others keep that
 * one, so the new edit sorts below it.
 */
export function editsOf(secrets: Secrets, sends: readonly Send[], draft: Draft): Draft[] {
  const confirmed = [...secrets.hosts.values()].flatMap((host) =>
    secrets.confirmedSendOf(host, draft.file) ?? []
  );
  const inUse = Map.groupBy(new Set([...sends, ...confirmed]), ({ rank }) => rank);
  return sends.map((edited) => {
    const { to, rank, undone, place } = edited;
    const edit = { ...draft, to, rank, undone, ...place && { place } };
    const passed = inUse.get(rank)!.filter((send) => byPlace(send, edited) > 0 && byPlace(edit, send) > 0);
    if (passed.length === 0) return edit;
    const length = 1 + Math.max(...passed.map((send) => send.place?.length ?? 0));
    return { ...edit, place: Array.from({ length }, (_, i) => place?.[i] ?? edited.stamp) };
  });
}

function selectedBy({ hosts }: Secrets, to: Send["to"]): Recipient[] {
  return [...hosts.values()].filter((host) => selects(to, host));
}
