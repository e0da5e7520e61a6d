/** Converts the deployment status reported by members into input for the `serf doctor` rules. */
import type { SurveyedDeployment } from "../../doctor/causes/surveyed.ts";
import { rolloutCommand } from "../../deploy/model/advised_command.ts";
import type { Deployed } from "../../deploy/model/inventory.ts";
import { identityOf, isCompatible } from "../../deploy/model/version_identity.ts";
import { type DefaultFiles, installsSameFiles } from "./default_files.ts";

export function surveyedDeployments(
  { deployments, rollouts }: Deployed,
  defaultFiles: DefaultFiles,
): SurveyedDeployment[] {
  return deployments.map(({ name, runs, retained, catchingUp, lastRelease: release, secrets = [] }) => ({
    name,
    release,
    catchingUp,
    secrets,
    isRollingOut: rollouts.some((each) => each.name === name && each.end === undefined),
    defaultFiles: defaultFiles(name, retained?.version ?? ""),
    runs: runs.filter(({ version, hasNotBegun }) => version !== undefined && !hasNotBegun).map((group) => ({
      ...identityOf(group),
      ...group.build && { files: group.build },
      members: group.members,
      isRetained: group.isRetained,
      state: group.state,
      isLastRelease: release !== undefined && isCompatible(identityOf(group), identityOf(release)),
      command: (flags) =>
        installsSameFiles(defaultFiles, name, group) ? rolloutCommand(flags, name, group) : undefined,
    })),
  }));
}
