/** Puts an event's secrets into words. Both the CLI and the dashboard use this file, so it must work in a browser. */
import { ageText } from "../base/human_text.ts";
import type { SecretGroup, Sent } from "./secrets.ts";

/** The most rows for one secret in one state. A thousand hosts may each have their own certificate. */
const ALIKE_MAX = 4;
/** The states that need attention come first. */
const ORDER: readonly SecretGroup["state"][] = ["waiting", "missed", "trying", "current", "unknown"];

export interface SecretRow extends Omit<SecretGroup, "sent"> {
  /** Such as `MISSED the copy sent to all hosts 5 min ago, by alice on lb`. */
  readonly text: string;
}

export function secretRows(groups: readonly SecretGroup[]): SecretRow[] {
  const sorted = groups.toSorted((a, b) =>
    ORDER.indexOf(a.state) - ORDER.indexOf(b.state) || Number(a.file > b.file) - Number(a.file < b.file) ||
    b.members.length - a.members.length || ageOf(a) - ageOf(b)
  );
  return [...Map.groupBy(sorted, ({ file, state }) => `${file} ${state}`).values()].flatMap((alike) => {
    const shown = alike.length > ALIKE_MAX ? alike.slice(0, ALIKE_MAX - 1) : alike;
    const rows = shown.map(({ file, state, members, sent }) => ({
      file,
      state,
      members,
      text: textOf(state, sent),
    }));
    return shown.length < alike.length ? [...rows, rowOfRest(alike.slice(shown.length))] : rows;
  });
}

/** True if the hosts won't get the right secret until someone acts, or until they catch up. */
export function needsAttention({ state }: Pick<SecretGroup, "state">): boolean {
  return state === "waiting" || state === "missed";
}

/** Such as `sent to all hosts 5 min ago, by alice on lb`. */
export function sentText({ to, by, from, ageMs, isDropped }: Sent): string {
  const verb = isDropped ? "dropped" : "sent";
  const whom = to.startsWith("-tag ") ? "with" : isDropped ? "on" : "to";
  const sender = by !== "" ? `, by ${by} on ${from}` : from && `, from ${from}`;
  return `${verb} ${whom} ${to}${ageMs === undefined ? "" : ` ${ageText(ageMs)}`}${sender}`;
}

/** A copy whose age is unknown counts as the oldest. */
export function ageOf({ sent }: SecretGroup): number {
  return sent?.ageMs ?? Number.MAX_SAFE_INTEGER;
}

function textOf(state: SecretGroup["state"], sent: Sent | undefined): string {
  switch (state) {
    case "waiting":
      return `WAITING: ${sent ? `no live host has the copy ${sentText(sent)}` : "no copy was sent there"}`;
    case "missed":
      if (sent === undefined) return "MISSED its removal";
      return `MISSED ${sent.isDropped ? "its removal. It was" : "the copy"} ${sentText(sent)}`;
    case "trying":
      return `${sent ? `${sentText(sent)}. ` : ""}Has not worked there yet`;
    case "current":
      return sent ? sentText(sent) + (sent.isUnfinished ? ". Its rollout has not finished" : "") : "";
    case "unknown":
      return "unknown: the agent is older than 3.0.0, or did not answer";
  }
}

function rowOfRest(rest: readonly SecretGroup[]): SecretRow {
  const { file, state } = rest[0]!;
  const ages = rest.flatMap(({ sent }) => sent?.ageMs ?? []).sort((a, b) => a - b);
  const [newest, oldest] = [ages[0], ages.at(-1)].map((ms) => ms === undefined ? "" : ageText(ms));
  const when = newest === oldest ? newest : `between ${oldest} and ${newest}`;
  const head = state === "waiting" ? "WAITING for " : state === "missed" ? "MISSED " : "";
  const tail = state === "trying" ? ". They have not worked there yet" : "";
  const text = `${head}${rest.length} other copies${when && `, sent ${when}`}${tail}`;
  return { file, state, members: rest.flatMap(({ members }) => members), text };
}
