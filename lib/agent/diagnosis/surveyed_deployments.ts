/** Gives a survey the form in which the doctor's rules read it. */
import type { SurveyedDeployment } from "../../health/causes/surveyed.ts";
import { rolloutCommand } from "../../deploy/model/advised_command.ts";
import type { Deployed } from "../../deploy/model/inventory.ts";
import { identityOf, isCompatible } from "../../deploy/model/version_identity.ts";

export function surveyedDeployments({ deployments }: Deployed): SurveyedDeployment[] {
  return deployments.map(({ name, runs, catchingUp, lastRelease: release }) => ({
    name,
    release,
    catchingUp,
    runs: runs.filter(({ version, hasNotBegun }) => version !== undefined && !hasNotBegun).map((group) => ({
      ...identityOf(group),
      members: group.members,
      state: group.state,
      isLastRelease: release !== undefined && isCompatible(identityOf(group), identityOf(release)),
      command: (flags) => rolloutCommand(flags, name, group),
    })),
  }));
}
