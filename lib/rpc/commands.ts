/** The table of all RPC commands, for the server, the client and the HTTP routes. */
import type { Role } from "../access/roles.ts";
import type { Schema } from "../base/schema.ts";
import type { AuditedRequest } from "../deploy/model/payload_version.ts";
import {
  bytes,
  type Codec,
  flag,
  int,
  list,
  map,
  optional,
  payload,
  record,
  single,
  text,
  uint64OrBig,
} from "../wire/record.ts";
import {
  coordinate,
  KEY_CHANGE,
  KEY_LIST,
  MEMBERS,
  MEMBERS_FILTER,
  QUERY,
  RESPONSE,
  STREAM,
  version,
} from "./messages.ts";
import { OPTION_FIELDS } from "../deploy/model/options.ts";

/** Names the payload and the user of a deployment. The server provides it, because a client needs no hash function. */
type Describe = (request: AuditedRequest) => string;

export interface CommandSpec {
  /** The lowest role that may send the command. */
  readonly role: Role;
  /** For a command of which some requests need more than `role`. */
  roleOf?(request: unknown): Role;
  /** The text for the audit log. Without it, the log has the name of each command that needs `admin`. */
  audit?(request: unknown, describe: Describe): string;
  /** The first version with this command. Missing if HashiCorp's agents have it. */
  readonly since?: string;
  /** Missing if the request has no body. */
  readonly request?: Codec<unknown>;
  /** Missing if the reply has no body. An error has the body too, except for those of `isBodiless` (rpc_error.ts). */
  readonly reply?: Codec<unknown>;
  /** For a reply that is JSON in a text. The schema is loaded late, so that `serf members` starts without it. */
  readonly result?: () => Promise<Schema>;
}

/** @param field the name under which the reply has the JSON. */
function json<T>(
  result: () => Promise<Schema<T>>,
  field = "Result",
): { reply: Codec<string>; result: typeof result } {
  return { reply: single(field, text), result };
}

const JSON_FLAG = json(async () => (await import("../base/schema.ts")).FLAG);
/** What a roll-out and a rollback have in common. */
const ROLLOUT_FIELDS = {
  filterNodes: ["FilterNodes", list(text)],
  filterTags: ["FilterTags", map(text)],
  ...OPTION_FIELDS,
  dryRun: ["DryRun", flag],
  user: ["User", text],
} as const;
/** Lines for the user. */
const NOTES = single("Notes", list(text));

export const RPC_COMMANDS = {
  "handshake": { role: "guest", request: single("Version", version) },
  "auth": { role: "guest", request: single("AuthKey", text) },
  "members": { role: "guest", reply: MEMBERS },
  "members-filtered": { role: "guest", request: MEMBERS_FILTER, reply: MEMBERS },
  "join": {
    role: "admin",
    request: record({ addresses: ["Existing", list(text)], replay: ["Replay", flag] }),
    /** The number of contacted addresses. */
    reply: single("Num", int),
  },
  "leave": { role: "admin" },
  "force-leave": { role: "admin", request: record({ node: ["Node", text], prune: ["Prune", flag] }) },
  "tags": {
    role: "admin",
    request: record({ set: ["Tags", map(text)], remove: ["DeleteTags", list(text)] }),
  },
  /** Statistics by section, then by name. Agents encode this reply with stats_encoding.ts. */
  "stats": { role: "guest", reply: map(map(text)) },
  "get-coordinate": {
    role: "guest",
    request: single("Node", text),
    reply: record({ coordinate: ["Coord", coordinate], isKnown: ["Ok", flag] }),
  },
  "stream": { role: "guest", request: STREAM },
  /** The log level, in upper or lower case. The log has the commands and the output of handlers. */
  "monitor": { role: "read", request: single("LogLevel", text) },
  /** The number of the request that started the stream or monitor. */
  "stop": { role: "guest", request: single("Stop", uint64OrBig) },
  "event": {
    role: "write",
    request: record({ name: ["Name", text], payload: ["Payload", payload], coalesce: ["Coalesce", flag] }),
  },
  "query": { role: "write", request: QUERY },
  "respond": { role: "write", request: RESPONSE },
  "install-key": { role: "admin", ...KEY_CHANGE },
  "use-key": { role: "admin", ...KEY_CHANGE },
  "remove-key": { role: "admin", ...KEY_CHANGE },
  "list-keys": { role: "admin", reply: KEY_LIST },

  "report": {
    role: "guest",
    since: "1.0.0",
    ...json(async () => (await import("../report/report.ts")).REPORT, "Report"),
  },
  /** True to check many links between members, false to check only a few. */
  "diagnose": {
    role: "guest",
    since: "1.0.0",
    request: single("All", flag),
    ...json(async () => (await import("../doctor/finding.ts")).DIAGNOSIS, "Diagnosis"),
  },
  /**
   * The ages of the oldest and of the newest wanted entry, in milliseconds, a member or "", and whether the client
   * skips incidents of a kind that it does not know.
   */
  "history": {
    role: "guest",
    since: "1.1.0",
    request: record({
      beginAgeMs: ["Begin", int],
      endAgeMs: ["End", int],
      member: ["Member", text],
      skipsUnknown: ["SkipsUnknown", flag],
    }),
    ...json(async () => (await import("../history/schema.ts")).CLUSTER_HISTORY, "History"),
  },
  /** A refused reload has an error, and its reasons in `faults`. */
  "reload": {
    role: "admin",
    since: "1.2.0",
    reply: record({ faults: ["Faults", list(text)], notes: ["Notes", list(text)] }),
  },
  "drain": {
    role: "admin",
    since: "1.2.0",
    audit: (isOff: boolean) => isOff ? "drain -off" : "drain",
    request: single("Off", flag),
    reply: NOTES,
  },
  /** Like `drain`, for single services and copies. An older agent would ignore a further field of `drain`. */
  "drain-services": {
    role: "admin",
    since: "1.3.0",
    audit: ({ isOff }: { isOff: boolean }) => isOff ? "drain-services -off" : "drain-services",
    request: record({ isOff: ["Off", flag], targets: ["Services", list(text)] }),
    reply: NOTES,
  },
  /** The name of a service, or "" for all. */
  "services": {
    role: "guest",
    since: "1.3.0",
    request: single("Name", text),
    ...json(async () => (await import("../report/services.ts")).SERVICES, "Services"),
  },
  /** The reply has the key. */
  "invitation": {
    role: "admin",
    since: "1.3.0",
    ...json(async () => (await import("../agent/invitation.ts")).INVITATION),
  },

  /** Announces the files of the next `rollout` on this connection. A size is 0 if it is unknown. */
  "upload-begin": {
    role: "write",
    since: "1.5.0",
    request: record({
      files: ["Files", list(record({ name: ["Name", text], bytes: ["Size", int] }))],
      name: ["Name", text],
      dryRun: ["DryRun", flag],
    }),
    audit: ({ files }: { files: readonly unknown[] }) =>
      `upload of ${files.length === 1 ? "1 file" : `${files.length} files`}`,
    ...JSON_FLAG,
  },
  /** Adds bytes to a file. Another name begins the next file. */
  "upload": {
    role: "write",
    since: "1.5.0",
    request: record({ name: ["Name", text], content: ["Content", bytes] }),
    ...JSON_FLAG,
  },
  /** Plans a roll-out, and starts nothing. */
  "rollout": {
    role: "write",
    since: "1.3.0",
    request: record({
      name: ["Name", text],
      payload: ["Payload", payload],
      ...ROLLOUT_FIELDS,
    }),
    audit: (request: AuditedRequest & { dryRun: boolean }, describe) =>
      `rollout ${request.dryRun ? "-dry-run " : ""}${describe(request)}`,
    ...json(async () => (await import("../deploy/model/progress.ts")).ROLLOUT_PLAN),
  },
  /** Stops the roll-outs of the name, unless it is a dry run, and plans the way back. */
  "rollback": {
    role: "write",
    since: "1.5.0",
    request: record({ name: ["Name", text], version: ["Version", optional(text)], ...ROLLOUT_FIELDS }),
    audit: (request: AuditedRequest & { dryRun: boolean }, describe) =>
      `rollback ${request.dryRun ? "-dry-run " : ""}${describe(request)}`,
    ...json(async () => (await import("../deploy/model/progress.ts")).ROLLOUT_PLAN),
  },
  /** Starts, follows or stops the roll-out that this client has planned. Its id finds it after a restart, and finds an automatic rollback. */
  "rollout-progress": {
    role: "guest",
    roleOf: ({ stop }: { stop: boolean }) => stop ? "write" : "guest",
    since: "1.3.0",
    request: record({ known: ["Known", int], stop: ["Stop", flag], id: ["ID", int] }),
    ...json(async () => (await import("../deploy/model/progress.ts")).ROLLOUT_PROGRESS),
  },
  /** Follows a roll-out that `deployed` has named. */
  "rollout-watch": {
    role: "guest",
    since: "1.4.0",
    request: record({ leader: ["Leader", text], id: ["ID", int], known: ["Known", int] }),
    ...json(async () => (await import("../deploy/model/progress.ts")).ROLLOUT_VIEW),
  },
  "rollout-stop": {
    role: "write",
    since: "1.4.0",
    request: record({ name: ["Name", text], kill: ["Kill", flag], user: ["User", text] }),
    audit: (request: AuditedRequest & { kill: boolean }, describe) =>
      `rollout-stop ${request.kill ? "-kill " : ""}${describe(request)}`,
    ...json(async () => (await import("../deploy/model/progress.ts")).ROLLOUT_STOPPED),
  },
  /** The name is "" for all. */
  "deployed": {
    role: "guest",
    since: "1.4.0",
    request: record({ name: ["Name", text], withHistory: ["History", flag] }),
    ...json(async () => (await import("../deploy/model/inventory.ts")).DEPLOYED),
  },
  "deployed-log": {
    role: "write",
    since: "1.4.0",
    request: record({ name: ["Name", text], member: ["Member", text] }),
    ...json(async () => (await import("../deploy/model/inventory.ts")).RUN_LOG),
  },
  /** For `serf app`. The reply is false if the handler with this command has not run for the name. */
  "deployed-forget": {
    role: "admin",
    since: "1.7.0",
    request: record({ name: ["Name", text], command: ["Command", text] }),
    ...JSON_FLAG,
  },
  "retained": {
    role: "guest",
    since: "1.3.0",
    ...json(async () => (await import("../deploy/model/inventory.ts")).RETAINED),
  },
  /** A command of its own, because an older agent would ignore a further field of `event`. */
  "retain": {
    role: "write",
    since: "1.3.0",
    request: record({ name: ["Name", text], payload: ["Payload", payload], user: ["User", text] }),
    audit: (request: AuditedRequest, describe) => `retain ${describe(request)}`,
    ...JSON_FLAG,
  },
  /** The reply is false if there is no such value. */
  "retained-delete": { role: "write", since: "1.3.0", request: single("Name", text), ...JSON_FLAG },
} satisfies Readonly<Record<string, CommandSpec>>;

type Commands = typeof RPC_COMMANDS;
export type RpcCommand = keyof Commands;
/** The commands that reply with JSON. */
export type JsonCommand = {
  [Name in RpcCommand]: "result" extends keyof Commands[Name] ? Name : never;
}[RpcCommand];

/** The body of a command's request; undefined if it has none. */
export type RequestOf<Name extends RpcCommand> = Commands[Name] extends { request: Codec<infer T> } ? T
  : undefined;
/** The body of a command's reply; undefined if it has none. */
export type ReplyOf<Name extends RpcCommand> = Commands[Name] extends { reply: Codec<infer T> } ? T
  : undefined;
/** The value in a reply with JSON. */
export type ResultOf<Name extends RpcCommand> = Commands[Name] extends { result(): Promise<Schema<infer T>> }
  ? T
  : never;
