/**
 * This folder contains the types, schemas and messages shared by clients and the rest of the deployment code. Its
 * modules hold no state and never contact other members. Start with this file and phases.ts.
 *
 * This file defines a request to deploy a version on one host. A request is created by a rollout, by an event, or when
 * the host catches up on a version that it missed.
 */
import type { RetainedEntry } from "../../retained/entry.ts";
import type { CommandSecrets, Send } from "./sends.ts";
import type { Intent } from "./release.ts";
import type { Revision } from "../../retained/revision.ts";

/** A request to run the handlers for an event name. */
export interface RunRequest {
  readonly trigger: "rollout" | "catch-up" | "event";
  readonly name: string;
  /** In base64. */
  readonly payload: string;
  readonly lTime: string;
  /** Undefined for an event sent by a HashiCorp agent. */
  readonly revision: Revision | undefined;
  /** The user and the member that sent the request. Each is "" if unknown. */
  readonly by: string;
  readonly from: string;
  /** The ID of the file set that the leader specified. */
  readonly files?: string;
  /** True if the version consists only of its payload and the secrets. */
  readonly hasNoFiles?: boolean;
  /** What a rollout adds to the list of sends. Missing if its leader runs 2.0.0. */
  readonly secrets?: CommandSecrets;
  /** All sends that this host needs, if the rollout's leader has included them. */
  readonly sends?: readonly Send[];
  /** True for a catch-up that repeats the last run's version and revision, in order to apply a missed secret. */
  readonly isForSecrets?: boolean;
  /** Why the leader started the run. Only for a rollout. */
  readonly intent?: Intent;
  /** True for a rollout if neither `-check-timeout` nor `check_timeout` is set. Missing if its leader runs 2.0.0. */
  readonly hasDefaultTimeout?: boolean;
  /** True for an event that was still queued for its handler when the agent stopped. */
  readonly isRestored?: boolean;
  /** True if another handler has already started for this request. */
  readonly hasBegun?: boolean;
}

/** The request to catch up with a retained value. */
export function catchUpWith({ name, payload, lTime, revision, from }: RetainedEntry): RunRequest {
  return { trigger: "catch-up", name, payload, lTime, revision, by: "", from };
}
