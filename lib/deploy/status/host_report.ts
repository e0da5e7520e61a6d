/**
 * Builds this host's deployment report for `serf doctor`: what is installed, why recent deployments failed, and which
 * files are on disk.
 */
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { DeploymentReport } from "../../report/deployments.ts";
import type { Installation, KeptSet, RunFailure } from "../../report/installations.ts";
import type { FileSupport } from "../file_sets/open_store.ts";
import { usesOf } from "../file_sets/set_policy.ts";
import { countedChecks, countedServices } from "../host/counted_checks.ts";
import { checkedBy, drainedBy } from "../host/handler_scope.ts";
import type { Host } from "../host/host.ts";
import type { HostState } from "../host/host_state.ts";
import { versionIn } from "../../retained/entry.ts";
import { isGoodRun } from "../model/release.ts";
import { begunRuns, isSameVersion } from "../records/record.ts";
import { mayHideSecret } from "../secrets/migration.ts";

/** Maximum number of event names in a report, and of services per name. */
const NAMES_MAX = 16;
const SERVICES_MAX = 8;

export type DiskReport = Pick<DeploymentReport, "keptSets" | "unremovedCopies" | "freeBytes" | "diskBytes">;

export class HostReport {
  readonly #host: Host;
  readonly #state: HostState;
  readonly #support: FileSupport;

  constructor(host: Host, state: HostState, support: FileSupport) {
    this.#host = host;
    this.#state = state;
    this.#support = support;
  }

  get installations(): Installation[] {
    const names = this.#names;
    const { secrets } = this.#host.files;
    // A handler without `services` checks every service. However, if another handler drains or lists services, the
    // unscoped handler probably deploys something else, such as a message of the day.
    const isAnyScoped = names.some((name) => this.#state.handlersOf(name).some(isScoped));
    return names.map((name) => {
      const handlers = this.#state.handlersOf(name);
      const targets = checkedBy(isAnyScoped ? handlers.filter(isScoped) : handlers);
      const failure = this.#failureOf(name);
      const last = begunRuns(this.#host.records.of(name)).at(-1);
      return {
        name,
        services: countedServices(this.#host.services, targets).slice(0, SERVICES_MAX),
        takesFiles: handlers.some(({ files }) => files),
        hasWayBack: this.#hasRollbackTarget(name),
        ...failure && { failure },
        ...last?.files && !secrets.listedBy(name) && mayHideSecret(last.files, secrets.filesOf(name)) &&
          { needsSecretsKey: true },
        ...last?.state === "ok" && { succeededAtMs: last.changedAtMs },
      };
    });
  }

  /** Checks that the kept files are still on disk, and how much space is free. */
  async inspectDisk(): Promise<DiskReport> {
    const { platform, directory } = this.#support;
    const keptSets = (await Promise.all(this.#names.map((name) => this.#keptSets(name)))).flat();
    const unremovedCopies = await this.#host.files.sets?.directory.unremoved() ?? [];
    return {
      ...keptSets.length > 0 && { keptSets },
      ...unremovedCopies.length > 0 && { unremovedCopies },
      ...directory !== undefined && await (await platform.filePorts()).roomAt(directory),
    };
  }

  get #names(): string[] {
    const isInstalled = (name: string) =>
      this.#host.records.of(name).runs.length > 0 && this.#state.handlersOf(name).length > 0;
    return this.#state.names.filter(isInstalled).slice(0, NAMES_MAX);
  }

  #hasRollbackTarget(name: string): boolean {
    const runs = this.#host.records.markedRuns(name);
    const last = runs.at(-1)?.recorded;
    return last !== undefined && runs.some((run) => isGoodRun(run) && !isSameVersion(run.recorded, last));
  }

  #failureOf(name: string): RunFailure | undefined {
    const { runs } = this.#host.records.of(name);
    const last = runs.at(-1);
    if (last?.state !== "failed" || last.payload === undefined) return undefined;
    const passedAtMs = last.cause === "checks" ? this.#passingSinceMs(name) : undefined;
    return {
      version: versionIn({ payload: last.payload }).version,
      atMs: last.atMs,
      failedAtMs: last.changedAtMs,
      failure: last.failure,
      isRollout: last.way === "rollout",
      hasNotBegun: last.hasNotBegun ?? false,
      ...last.isRefused && { isRefused: true },
      followsFailure: begunRuns({ runs: runs.slice(0, -1) }).at(-1)?.state === "failed",
      hasSucceededBefore: runs.some((run) => run.state === "ok" && isSameVersion(run, last)),
      ...passedAtMs !== undefined && { passedAtMs },
    };
  }

  /** Returns undefined unless the event's handlers have health checks and all of them are passing. */
  #passingSinceMs(name: string): number | undefined {
    const checks = countedChecks(this.#host.services, checkedBy(this.#state.handlersOf(name)));
    const isPassing = checks.length > 0 && checks.every(({ status }) => status === "passing");
    return isPassing ? Math.max(...checks.map(({ sinceMs }) => sinceMs)) : undefined;
  }

  /** The file sets of the retained value and of the rollback target. */
  async #keptSets(name: string): Promise<KeptSet[]> {
    const { files, records } = this.#host;
    const { sets } = files;
    if (sets === undefined) return [];
    const uses = usesOf(records.markedRuns(name));
    const retained = uses.findLast(({ set }) => set.id === files.retainedOf(name)?.files);
    const rollbackTarget = uses.findLast(({ set, isOk, isTakenBack }) =>
      isOk && !isTakenBack && set.id !== uses.at(-1)!.set.id
    );
    const wanted = [retained, rollbackTarget?.set.id === retained?.set.id ? undefined : rollbackTarget];
    return await Promise.all(
      wanted.filter((use) => use !== undefined).map(async (use) => ({
        name,
        version: use.version,
        files: use.set.id,
        isRetained: use === retained,
        isPresent: await sets.isOnDisk(use.set),
      })),
    );
  }
}

function isScoped(handler: EventHandler): boolean {
  return handler.services !== undefined || drainedBy([handler]).length > 0;
}
