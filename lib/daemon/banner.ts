/**
 * Formats the agent's startup banner. The banner is the same as in HashiCorp's Serf, plus the HTTP and DNS addresses.
 * See interfaces.md 2.6.
 */
import { hostPortText } from "../agent/config/address_choice.ts";
import type { AgentConfig } from "../agent/config/agent_config.ts";

/** The width of a label with its colon, in characters. Shorter labels are right-aligned. */
const LABEL_WIDTH = 28;

/** Returns all lines of the banner. The line `Advertise addr` is not aligned. HashiCorp's agent does the same. */
export function bannerText(
  config: Pick<
    AgentConfig,
    | "discover"
    | "nodeName"
    | "bind"
    | "advertise"
    | "rpcAddr"
    | "httpAddr"
    | "dnsAddr"
    | "snapshotPath"
    | "profile"
    | "disableCompression"
  >,
  encrypted: boolean,
): string {
  const { nodeName, bind, advertise, rpcAddr, httpAddr, snapshotPath, profile, disableCompression } = config;
  const lines = [row("Node name", `'${nodeName}'`), row("Bind addr", `'${hostPortText(bind)}'`)];
  if (advertise !== undefined) lines.push(`    Advertise addr: '${hostPortText(advertise)}'\n`);
  lines.push(row("RPC addr", `'${rpcAddr}'`));
  if (httpAddr !== "") lines.push(row("HTTP addr", `'${httpAddr}'`));
  if (config.dnsAddr !== "") lines.push(row("DNS addr", `'${config.dnsAddr}'`));
  lines.push(
    row("Encrypted", String(encrypted)),
    row("Snapshot", String(snapshotPath !== "")),
    row("Profile", profile),
    row("Message Compression Enabled", String(!disableCompression)),
  );
  if (config.discover !== "") lines.push(row("mDNS cluster", config.discover));
  return `==> Serf agent running!\n${lines.join("")}`;
}

function row(label: string, value: string): string {
  return `    ${`${label}:`.padStart(LABEL_WIDTH)} ${value}\n`;
}
