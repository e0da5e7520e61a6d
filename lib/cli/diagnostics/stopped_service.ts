/** Looks for a config error that keeps this host's systemd service from starting. */
import { isPermissionDenied } from "../../base/error_kinds.ts";
import {
  configDirectory,
  DEFAULT_CLUSTER,
  DEFAULT_RPC_ADDRESS,
  hasServiceUnit,
} from "../../access/clusters.ts";
import { SERVICE_TOKEN_DIR, tokenDirectory } from "../../access/token_files.ts";
import { attempt } from "../../base/attempt.ts";
import type { Platform } from "../../platform/platform.ts";
import type { CommandContext } from "../command.ts";

/** Prints nothing if the command was meant for another agent, or if this user lacks permission to check the config. */
export async function showConfigError({ flags, platform }: CommandContext<Platform>): Promise<void> {
  const { files, ui } = platform;
  const flagged = flags.text("rpc-addr");
  const cluster = flagged === undefined ? flags.text("cluster") ?? platform.env("SERF_CLUSTER") : undefined;
  const address = flagged ?? (platform.env("SERF_RPC_ADDR") || undefined);
  const isDefault = address === undefined
    ? [undefined, SERVICE_TOKEN_DIR].includes(tokenDirectory(platform))
    : address === DEFAULT_RPC_ADDRESS;
  if (!cluster && !isDefault || !hasServiceUnit(platform)) return;
  const directory = configDirectory(cluster || DEFAULT_CLUSTER);
  if (attempt(() => files.stat(directory)) === undefined) return;
  const { findFirstFault, findingText } = await import("../../daemon/validate/config_faults.ts");
  files.refusePipes();
  const fault = await findFirstFault([directory], platform);
  // The service's user may well have access where this user does not.
  if (fault === undefined || isPermissionDenied(fault.text)) return;
  ui.err(`The service's configuration has an error: ${findingText(fault)}\n`);
}
