/** The statistics that `serf info` prints. See interfaces.md 1.7. */
import type { RuntimeInfo } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import type { EventHandlers } from "../handlers/event_handlers.ts";

export type StatsSection = Readonly<Record<string, string>>;

export type AgentStats = Readonly<Record<string, StatsSection>>;

/**
 * Builds the statistics. Each section object is reused until one of its values changes, so the RPC server only has to
 * re-encode the sections that changed.
 */
export class AgentStatsReport {
  readonly #serf: Serf;
  readonly #handlers: EventHandlers;
  readonly #activities: () => number;
  readonly #runtimeInfo: RuntimeInfo;
  readonly #agent: StatsSection;
  #runtime: StatsSection = {};
  #runtimeActivities = -1;
  #tags: StatsSection = {};
  #tagsRevision = -1;

  /** @param activities returns the value to report as `goroutines`. See `#activities` in agent.ts. */
  constructor(serf: Serf, handlers: EventHandlers, runtime: RuntimeInfo, activities: () => number) {
    this.#serf = serf;
    this.#handlers = handlers;
    this.#activities = activities;
    this.#runtimeInfo = runtime;
    this.#agent = { name: serf.localMember().name };
  }

  now(): AgentStats {
    return {
      agent: this.#agent,
      event_handlers: this.#handlers.stats(),
      runtime: this.#runtimeSection(),
      serf: this.#serf.stats(),
      tags: this.#tagsSection(),
    };
  }

  #runtimeSection(): StatsSection {
    const activities = this.#activities();
    if (activities === this.#runtimeActivities) return this.#runtime;
    const { os, arch, cpuCount, version } = this.#runtimeInfo;
    this.#runtimeActivities = activities;
    this.#runtime = {
      arch,
      cpu_count: String(cpuCount),
      goroutines: String(activities),
      max_procs: String(cpuCount),
      os,
      version,
    };
    return this.#runtime;
  }

  #tagsSection(): StatsSection {
    const local = this.#serf.localMember();
    if (local.revision === this.#tagsRevision) return this.#tags;
    this.#tagsRevision = local.revision;
    this.#tags = Object.fromEntries(local.tags);
    return this.#tags;
  }
}
