/** The statistics that `serf info` prints. See interfaces.md 1.7. */
import type { RuntimeInfo } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import type { EventHandlers } from "../handlers/event_handlers.ts";

export type StatsSection = Readonly<Record<string, string>>;

export type AgentStats = Readonly<Record<string, StatsSection>>;

/**
 * Creates the statistics. A section stays the same object until one of its values changes. So the RPC server encodes
 * only changed sections.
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

  /** @param activities returns the value of `goroutines`, which agent.ts defines. */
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
