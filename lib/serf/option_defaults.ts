/**
 * Default values for Serf's options. This file has no imports, because the agent's option table shows some of these
 * defaults and `serf agent -h` should only need to load that table.
 */

const DAY_MS = 24 * 60 * 60 * 1_000;

export const SERF_DEFAULTS = Object.freeze({
  tags: new Map<string, string>(),
  broadcastTimeoutMs: 5_000,
  leavePropagateDelayMs: 1_000,
  reapIntervalMs: 15_000,
  reconnectIntervalMs: 30_000,
  reconnectTimeoutMs: DAY_MS,
  reconnectTimeoutByTag: [],
  tombstoneTimeoutMs: DAY_MS,
  recentIntentTimeoutMs: 5 * 60 * 1_000,
  maxQueueDepth: 4_096,
  queueCheckIntervalMs: 30_000,
  eventBuffer: 512,
  directMembersMax: 32,
  queryBuffer: 512,
  userEventBytesMax: 512,
  queryBytesMax: 1_024,
  responseBytesMax: 1_024,
  resolveNameConflicts: true,
  rejoinAfterLeave: false,
  replayOnReturn: true,
});
