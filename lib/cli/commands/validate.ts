/** Implements `serf validate`, which checks config files without starting an agent. */
import type { Platform } from "../../platform/platform.ts";
import { clusterFlag, existingDirectory, flaggedCluster } from "../chosen_agent.ts";
import { defineCommand, UsageFailure } from "../command.ts";
import { flag } from "../flags.ts";
import { hideKeys } from "../hidden_key.ts";
import { CONFIG_FLAGS, CONFIG_PATHS } from "./agent.ts";

export default defineCommand<Platform>(
  {
    name: "validate",
    args: "[options] [file ...]",
    about: [
      "Checks config files, and prints each error with its file, line and option name. The command runs " +
      "the same checks that the agent runs at startup. It doesn't need a running agent, and it changes " +
      "nothing. The exit code is 0 if an agent can start with these files, and 1 otherwise.",
      "The command may also print warnings, for example if every user on the host can read a secret. " +
      "Warnings don't affect the exit code.",
    ],
    flags: [
      ...CONFIG_FLAGS,
      clusterFlag("Check the config files that this cluster's systemd service uses."),
      flag(
        "rollback",
        "bool",
        "",
        "Also warn about options that HashiCorp's agent doesn't support. Use this flag before you switch " +
          "back to that agent.",
      ),
      flag(
        "stdin-unit",
        "bool",
        "",
        "Only for the installers. Read a description of a systemd unit from standard input, and check the " +
          "unit's flags and config files. If they cannot be determined, check the given files instead.",
      ),
    ],
  },
  async ({ flags, platform }) => {
    const named = [...flags.list(CONFIG_PATHS) ?? [], ...flags.rest];
    const inherited = named.length === 0 ? platform.env("SERF_CLUSTER") || undefined : undefined;
    const cluster = flaggedCluster({ flags }) ?? inherited;
    const ofCluster = cluster === undefined ? [] : [existingDirectory(cluster, { flags, platform })];
    const paths = [...ofCluster, ...named];
    if (paths.length === 0) {
      throw new UsageFailure("Specify the files or directories to check, such as /etc/serf");
    }
    const { checkFiles, COMMAND_LINE, findingText } = await import("../../daemon/validate/config_faults.ts");
    const migration = flags.get("rollback") === true ? "rollback" : "upgrade";
    const { configPaths = [], ...agentFlags } = flags.get("stdin-unit") === true
      ? await (await import("../unit_flags.ts")).unitCommandLine(paths, platform)
      : { configPaths: paths };
    const { files, findings } = await checkFiles(configPaths, platform, migration, agentFlags);
    for (const finding of findings) {
      const text = findingText(finding);
      platform.ui.out(`${finding.file === COMMAND_LINE ? hideKeys(text) : text}\n`);
    }
    const faults = findings.filter(({ isWarning }) => isWarning !== true).length;
    platform.ui.err(`${files.length} ${files.length === 1 ? "file" : "files"} read\n`);
    platform.ui.out(
      faults === 0 ? "The configuration is valid.\n" : `${faults} ${faults === 1 ? "fault" : "faults"}\n`,
    );
    return faults === 0 ? 0 : 1;
  },
);
