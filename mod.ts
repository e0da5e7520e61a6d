/**
 * Lets a Deno or Node.js program join a Serf cluster as a member, or connect to a running agent as a client.
 *
 * @module
 */
export type {
  Answer,
  CallOptions,
  CallOptionsOrIndex,
  Cluster,
  ClusterEvent,
  ExtendedCluster,
  MemberChange,
  MemberInfo,
  MembersEvent,
  Payload,
  QueryOptions,
  Question,
  Reply,
  RequestOptions,
  UserMessage,
} from "./lib/library/cluster.ts";
export { Client } from "./lib/library/client.ts";
export type { ClientOptions } from "./lib/library/client.ts";
export { SerfError } from "./lib/library/errors.ts";
export type { SerfErrorCode } from "./lib/library/errors.ts";
export { Member } from "./lib/library/member.ts";
export type { Log, MemberOptions } from "./lib/library/member_options.ts";
export type { RetainedEvent, RetainingCluster } from "./lib/library/retained.ts";
export type { Alone, Stats } from "./lib/library/stats.ts";
