/** Lists the versions deployed on each host, for display in the member table and the member details panel. */
import type { Deployed, RunGroup } from "../deploy/model/inventory.ts";
import { versionText } from "../deploy/model/run_text.ts";
import { NONE } from "./format.ts";
import { Icon } from "./icons.tsx";

export interface HostVersion {
  /** The name of the deployment; "" if the cluster has only one. */
  readonly name: string;
  readonly version: string;
  readonly state: RunGroup["state"];
}

/** The deployed versions, keyed by member name. */
export type HostVersions = ReadonlyMap<string, readonly HostVersion[]>;

export function hostVersionsOf(deployed: Deployed | undefined): HostVersions {
  const { deployments = [] } = deployed ?? {};
  const all = deployments.flatMap(({ name, runs }) =>
    runs.flatMap((run) => {
      const shown = { name: deployments.length > 1 ? name : "", version: versionText(run), state: run.state };
      return run.members.map((member) => ({ ...shown, member }));
    })
  );
  // Put versions that are not `ok` first, because a narrow column only has room for the first few.
  const sorted = all.toSorted((a, b) => Number(a.state === "ok") - Number(b.state === "ok"));
  return Map.groupBy(sorted, ({ member }) => member);
}

/** Such as `app v2 (failed), config 7`. */
export function versionsText(versions: readonly HostVersion[] = []): string {
  return versions.map(({ name, version, state }) =>
    `${name} ${version}${state === "ok" ? "" : ` (${state})`}`.trim()
  )
    .join(", ");
}

export function VersionList({ versions = [] }: { versions: readonly HostVersion[] | undefined }) {
  if (versions.length === 0) return <span class="none">{NONE}</span>;
  return (
    <>
      {versions.map(({ name, version, state }, index) => (
        <span key={index} class={`host-version is-${state}`}>
          {state !== "ok" && <Icon name={state === "failed" ? state : "running"} />}
          {name !== "" && <bdi class="quiet">{name}</bdi>} <code>{version}</code>
        </span>
      ))}
    </>
  );
}
