/**
 * Checks whether an agent can start, without actually starting it. Used by `serf validate` and during config reloads.
 */
import { causeOf, FileError } from "../../base/errors.ts";
import { unixPath, withLoopback } from "../../base/host_port.ts";
import type { Platform } from "../../platform/platform.ts";
import { checkSerf } from "../../agent/agent_start.ts";
import { facilityNumber } from "../../agent/log/syslog.ts";
import { checkAdvertised, resolveListenAddress } from "../../agent/config/address_choice.ts";
import type { AgentSettings, CommandLine } from "../../agent/config/agent_config.ts";
import { ConfigError, orExplainAsync } from "../../support/config_error.ts";
import { readSettings, resolveConfig } from "../../agent/config/config_validate.ts";

/**
 * True if the configuration itself is invalid, so that restarting won't help. False if the agent may be able to start
 * later, for example once a file, network interface or DNS server is available, or another program frees the port.
 */
export async function isFaulty(commandLine: CommandLine, platform: Platform): Promise<boolean> {
  // Pretend that every interface and every host name exists.
  const ready: Platform = {
    ...platform,
    hostname: () => "host",
    interfaces: () => [],
    hasInterface: () => true,
    resolveHost: () => Promise.resolve(["127.0.0.1"]),
  };
  try {
    // A configuration that comes from a pipe can be read only once.
    platform.files.refusePipes();
    const settings = readSettings(commandLine, ready, () => {});
    await checkStart({ ...settings, interfaceName: "" }, ready);
    return false;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // An unreadable file may become available later, for example after a mount.
    return causeOf(error, FileError) === undefined;
  }
}

/**
 * Runs the same config checks as the agent does at startup. Opens no socket and no snapshot, and does not choose the
 * address to advertise. So an agent can still fail to start.
 * @throws {ConfigError} with the reason why an agent with this configuration would not start.
 */
export async function checkStart(settings: AgentSettings, platform: Platform): Promise<void> {
  if (settings.enableSyslog) facilityNumber(settings.syslogFacility);
  const config = await resolveConfig(settings, platform, () => {});
  await orExplainAsync("", async () => {
    for (
      const path of [settings.snapshotPath, settings.historyPath, settings.tagsFile, settings.keyringFile]
    ) {
      if (path !== "") await platform.files.checkLinks(path);
    }
    checkAdvertised(config.advertise);
    await checkSerf(config, platform);
    if (config.discover !== "") {
      // The module is loaded on demand, because it is only needed for the option `discover`.
      const { serviceName } = await import("../join/mdns_packets.ts");
      serviceName(config.discover);
    }
  });
  const { rpcAddr, httpAddr, dnsAddr } = config;
  if (unixPath(rpcAddr) === undefined) {
    await orExplainAsync("Invalid RPC address", () => resolveListenAddress(rpcAddr, platform));
  }
  for (const [server, address] of [["HTTP", httpAddr], ["DNS", dnsAddr]] as const) {
    if (address === "") continue;
    await orExplainAsync(`Invalid ${server} address`, async () => {
      const { host, port } = await resolveListenAddress(withLoopback(address), platform);
      const { bind } = config;
      const isSameHost = host === bind.host ||
        [host, bind.host].some((each) => ["", "0.0.0.0", "::"].includes(each));
      if (port !== 0 && port === bind.port && isSameHost) {
        throw new Error(`port ${port} is already used for gossip. Choose another port`);
      }
    });
  }
}
