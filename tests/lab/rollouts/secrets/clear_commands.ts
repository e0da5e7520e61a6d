/** Recognizes commands that can mean only one thing, so that refusing them is a bug. Others may be clear too. */
import {
  codeIn,
  type CommandDeed,
  hasFilter,
  hasSucceeded,
  liveTargets,
  type Member,
  type Order,
  SECRETS,
  selects,
  versionOf,
} from "./deed.ts";
import type { Ledger } from "./ledger.ts";

/** @param earlier the accepted commands before this one. */
export function isClear(deed: CommandDeed, earlier: readonly CommandDeed[], ledger: Ledger): boolean {
  const { order, before } = deed;
  const targets = liveTargets(order, before);
  if (targets.length === 0 || !targets.every(({ runs }) => runs.at(-1)?.isOk ?? true)) return false;
  if (order.kind === "rollback") return isClearRollback(order, targets, earlier);
  const retainsForOthers = order.flags.includes("-retain") && !before.every((host) => selects(order, host));
  if (order.kind !== "rollout" || retainsForOthers) return false;
  const isClearFor = (file: string) =>
    isClearSecret(deed, file, ledger) && !mayReachOthers(deed, earlier, file, ledger);
  return SECRETS.every(isClearFor) && isClearVersion(deed, earlier);
}

/** Nobody can tell a host that was removed, or a group that lost its last host, from one that is only switched off. */
function mayReachOthers(
  { order, before }: CommandDeed,
  earlier: readonly CommandDeed[],
  file: string,
  ledger: Ledger,
): boolean {
  if (!order.files.has(file) || order.flags.includes("-all-groups")) return false;
  if (order.nodes.length > 0 || !before.every((host) => selects(order, host))) return false;
  const isRemoved = ({ name }: Member) => !before.some((host) => host.name === name);
  const filtered = ledger.all(file).filter(({ to }) => hasFilter(to));
  return filtered.some(({ to }) => !before.some((host) => selects(to, host))) ||
    filtered.length > 0 && earlier.some((each) => each.before.some(isRemoved));
}

/** All selected hosts share the copy that the command replaces. If it sends none, some target already has its own. */
function isClearSecret({ order, before }: CommandDeed, file: string, ledger: Ledger): boolean {
  if (ledger.all(file).length === 0) return order.files.get(file) !== undefined || !order.files.has(file);
  if (!order.files.has(file)) {
    return liveTargets(order, before).some((host) => {
      const sent = ledger.certainFor(host, file);
      return sent !== undefined && sent.content === host.runs.at(-1)?.files.get(file);
    });
  }
  const copies = before.filter((host) => selects(order, host)).map((host) => ledger.certainFor(host, file));
  return order.flags.includes("-all-groups") ||
    copies.every((sent) => sent !== undefined && sent.content === copies[0]!.content);
}

function isClearVersion({ order, before }: CommandDeed, earlier: readonly CommandDeed[]): boolean {
  const present = liveTargets(order, before).flatMap(({ runs }) => runs.at(-1) ?? []);
  const named = codeIn(order.files);
  const same = earlier.filter((each) => each.order.payload === order.payload);
  if (named.values().some((content) => content === undefined)) return false;
  if (named.size > 0) {
    const isRenamed = named.size === 1 && present.every(({ files }) => codeIn(files).size === 1);
    return isRenamed && !order.flags.includes("-keep-files") ||
      present.every(({ files }) => codeIn(files).keys().every((name) => named.has(name)));
  }
  const builds = new Set(
    earlier.flatMap(({ runs }) => runs).filter(({ payload }) => payload === order.payload).map(versionOf),
  );
  if (builds.size !== 1) return false;
  if (present.length > 0 && present.every(({ payload }) => payload === order.payload)) return true;
  // A promotion of the last command's canary, which came without a secret.
  const [canary] = same;
  return same.length === 1 && canary === earlier.at(-1) && hasSucceeded(canary!.order) &&
    SECRETS.every((file) => !canary!.order.files.has(file)) &&
    before.some(({ isUp, runs }) => isUp && runs.at(-1)?.payload === order.payload);
}

/**
 * The last two commands were successful releases of new payloads to all hosts, and some target ran both. Without a named
 * version, a target that skipped the first one could also return to what it had before.
 */
function isClearRollback(order: Order, targets: readonly Member[], earlier: readonly CommandDeed[]): boolean {
  const [good, bad] = earlier.slice(-2);
  const isRelease = (deed: CommandDeed) =>
    deed.order.kind === "rollout" && hasSucceeded(deed.order) && !hasFilter(deed.order) &&
    deed === earlier.find((each) => each.order.payload === deed.order.payload) &&
    targets.some(({ runs }) => deed.runs.some((run) => runs.includes(run)));
  if (bad === undefined || !isRelease(good!) || !isRelease(bad) || order.namesBuild) return false;
  const hasSkipped = ({ runs }: Member) =>
    runs.some(({ payload }) => payload !== bad.order.payload) &&
    !runs.some(({ payload }) => payload === good!.order.payload);
  return order.payload === undefined ? !targets.some(hasSkipped) : order.payload === good!.order.payload;
}
