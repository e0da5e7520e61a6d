/** Describes a client's deployment request for the audit log. */
import { versionOf } from "../../retained/payload_version.ts";
import { deploymentText, userOf } from "./labels.ts";

export interface AuditedRequest {
  readonly name: string;
  readonly payload?: Uint8Array | null;
  readonly user: string;
}

/** Describes a request, as in `'deploy v2' for alice`. The request has not been validated yet. */
export function auditText({ name, payload = null, user }: AuditedRequest): string {
  return deploymentText(name.slice(0, 256), versionOf(payload)) + (user && ` for ${userOf(user)}`);
}
