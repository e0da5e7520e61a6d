/**
 * Default values for Serf's options. `serf agent -h` shows some of them. This file has no imports, so that printing the
 * help does not load the rest of Serf.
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
