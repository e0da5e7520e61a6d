/**
 * Describes which secrets an event's hosts use, for `serf deployed`, the doctor and the dashboard. Nothing here is
 * derived from a secret's content, so guests may see all of it.
 */
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";

const SENT = objectOf({
  to: described(TEXT, "Whom it was sent to, in words. For example, 'all hosts', host names or a -tag flag."),
  by: described(TEXT, "The user name that the client claimed; '' if unknown."),
  from: described(TEXT, "The member that sent it; '' if unknown."),
  ageMs: described(NUMBER, "The time since it was sent. Missing if unknown."),
  version: described(TEXT, "The version whose files the same command sent, if any."),
  isDropped: described(FLAG, "True if the command removed the secret with -drop. Otherwise missing."),
  isUnfinished: described(FLAG, "True until its rollout has succeeded. Otherwise missing."),
}, ["ageMs", "version", "isDropped", "isUnfinished"]);
export type Sent = Of<typeof SENT>;

/** The hosts that one command sent a secret to, and that are in the same state. */
export const SECRET_GROUP = objectOf({
  file: described(TEXT, "The name of the secret."),
  state: described(
    oneOf("current", "trying", "missed", "waiting", "unknown"),
    "'current': the hosts use this copy. " +
      "'trying': their last run got this copy, but has not succeeded. " +
      "'missed': their next run will bring this copy. " +
      "'waiting': they cannot deploy, because no live host has a copy that was sent to them. " +
      "'unknown': they did not say, for example because their agents are older than 3.0.0.",
  ),
  members: listOf(TEXT),
  sent: described(SENT, "Missing if no copy was sent to these hosts, or if the state is unknown."),
  isRolledBack: described(
    FLAG,
    "True if the hosts have missed a rollback of their version too. Otherwise missing.",
  ),
}, ["sent", "isRolledBack"]);
export type SecretGroup = Of<typeof SECRET_GROUP>;

/** One secret on one host. */
export interface HostSecret extends Pick<SecretGroup, "file" | "state" | "isRolledBack"> {
  readonly member: string;
  readonly send?: HostSend | undefined;
}

/** A send as agents know it. It may have more fields, and neither those nor its `id` may reach a client. */
interface HostSend extends Pick<Sent, "to" | "by" | "from"> {
  readonly id: string;
  /** 0 if unknown. */
  readonly atMs: number;
  readonly cameWith?: string;
  readonly isOk: boolean;
  readonly isDropped: boolean;
}

export function groupSecrets(all: readonly HostSecret[], wallMs: number): SecretGroup[] {
  return Array.from(
    Map.groupBy(all, ({ file, state, send, isRolledBack }) => `${file} ${state} ${send?.id} ${isRolledBack}`)
      .values(),
    (same) => {
      const { file, state, send, isRolledBack } = same[0]!;
      return {
        file,
        state,
        members: same.map(({ member }) => member),
        ...send && { sent: sentOf(send, wallMs) },
        ...isRolledBack && { isRolledBack },
      };
    },
  );
}

function sentOf({ to, by, from, atMs, cameWith, isOk, isDropped }: HostSend, wallMs: number): Sent {
  return {
    to,
    by,
    from,
    ...atMs > 0 && { ageMs: Math.max(0, Math.round(wallMs - atMs)) },
    ...cameWith !== undefined && { version: cameWith },
    ...isDropped && { isDropped },
    ...!isOk && { isUnfinished: true },
  };
}
