/**
 * Collects the agent's metrics and sends them to statsd and statsite. They are also kept in memory, so that the agent
 * can print them on SIGUSR1. See interfaces.md 8.
 */
import { type CollectedKind, type Metric, type MetricsSink, prefixing } from "../../base/metrics.ts";
import type { Logger } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Platform } from "../../platform/platform.ts";
import type { AgentConfig } from "../config/agent_config.ts";
import { MemoryMetrics } from "./memory_metrics.ts";
import { metricLine, MetricSender, type MetricType } from "./metric_sender.ts";
import { statsd, statsite } from "./metric_targets.ts";

/** The prefix for all metric names. */
const SERVICE = "serf-agent.";
/** How often to sample process metrics when statsd or statsite is configured. */
const RUNTIME_MS = 1_000;
/** How often to sample the queue lengths. */
const QUEUES_MS = 30_000;

export interface AgentReadings {
  /** The value of the `num_goroutines` metric. See `#activities` in agent.ts. */
  readonly activities: number;
  /** The number of messages in each gossip queue, keyed by queue name. */
  readonly queues: Readonly<Record<string, number>>;
}

/**
 * Stores the agent's metrics in memory, and optionally sends them to a statsd or statsite server.
 *
 * If a server is configured, memory usage is sampled every second, and gauge names include the hostname. Otherwise,
 * memory usage is sampled only when a new 10 s interval starts (see memory_metrics.ts).
 */
export class AgentMetrics implements MetricsSink {
  readonly #platform: Platform;
  readonly #memory: MemoryMetrics;
  readonly #senders: readonly MetricSender[];
  readonly #gaugePrefix: string;
  readonly #counterName = prefixing(SERVICE);
  readonly #timer = new Timer(() => this.#onTimer());
  #read: () => AgentReadings = () => ({ activities: 0, queues: {} });
  #queuesDueMs: number;

  constructor(
    config: Pick<AgentConfig, "statsdAddr" | "statsiteAddr">,
    platform: Platform,
    logger: Logger,
  ) {
    const { statsdAddr, statsiteAddr } = config;
    const targets = [
      ...(statsiteAddr === "" ? [] : [statsite(statsiteAddr, platform)]),
      ...(statsdAddr === "" ? [] : [statsd(statsdAddr, platform)]),
    ];
    this.#platform = platform;
    this.#queuesDueMs = platform.clock.nowMs() + QUEUES_MS;
    this.#senders = targets.map((target) => new MetricSender(platform.clock, logger, target));
    const host = targets.length === 0 ? "" : hostname(platform);
    this.#gaugePrefix = host === "" ? SERVICE : `${SERVICE}${host}.`;
    this.#memory = new MemoryMetrics(platform.clock, () => this.#onInterval());
  }

  /**
   * Starts sampling process and queue metrics.
   * @param read returns the current values. It may be called at any time, so it must have no side effects.
   */
  start(read: () => AgentReadings): void {
    this.#read = read;
    if (this.#senders.length > 0) this.#platform.clock.arm(this.#timer, RUNTIME_MS);
  }

  /** Flushes any pending metrics and stops. Idempotent. */
  stop(): void {
    this.#platform.clock.disarm(this.#timer);
    for (const sender of this.#senders) sender.stop();
  }

  counter(name: string, value: number): void {
    const whole = this.#counterName(name);
    this.#memory.add("counter", whole, value);
    if (this.#senders.length > 0) this.#send(whole, value, "c");
  }

  sample(name: string, value: number): void {
    const whole = SERVICE + name;
    this.#memory.add("sample", whole, value);
    if (this.#senders.length > 0) this.#send(whole, value, "ms");
  }

  gauge(name: string, value: number): void {
    const whole = this.#gaugePrefix + name;
    this.#memory.gauge(whole, value);
    if (this.#senders.length > 0) this.#send(whole, value, "g");
  }

  named(kind: CollectedKind, name: string): Metric {
    const whole = SERVICE + name;
    const memory = this.#memory.named(kind, whole);
    if (this.#senders.length === 0) return memory;
    const type = kind === "counter" ? "c" : "ms";
    return {
      record: (value) => {
        memory.record(value);
        this.#send(whole, value, type);
      },
    };
  }

  /** Formats the last minute of metrics for printing on SIGUSR1. The current 10 s interval is left out. */
  dump(): string {
    return this.#memory.dump();
  }

  #onTimer(): void {
    this.#platform.clock.arm(this.#timer, RUNTIME_MS);
    const readings = this.#read();
    this.#noteRuntime(readings.activities, true);
    this.#noteQueues(readings.queues);
  }

  #onInterval(): void {
    const readings = this.#read();
    this.#noteRuntime(readings.activities, false);
    if (this.#senders.length === 0) this.#noteQueues(readings.queues);
  }

  #noteQueues(queues: AgentReadings["queues"]): void {
    const nowMs = this.#platform.clock.nowMs();
    if (nowMs < this.#queuesDueMs) return;
    this.#queuesDueMs = nowMs + QUEUES_MS;
    for (const [name, depth] of Object.entries(queues)) this.sample(name, depth);
  }

  #noteRuntime(activities: number, isSent: boolean): void {
    const { usedBytes, residentBytes } = this.#platform.memoryUsage();
    this.#noteGauge("runtime.num_goroutines", activities, isSent);
    this.#noteGauge("runtime.alloc_bytes", usedBytes, isSent);
    this.#noteGauge("runtime.sys_bytes", residentBytes, isSent);
  }

  #noteGauge(name: string, value: number, isSent: boolean): void {
    if (isSent) this.gauge(name, value);
    else this.#memory.gauge(this.#gaugePrefix + name, value);
  }

  #send(name: string, value: number, type: MetricType): void {
    const line = metricLine(name, value, type);
    for (const sender of this.#senders) sender.write(line);
  }
}

/** Returns the hostname to use in gauge names, or "" if it is unknown. */
function hostname(platform: Platform): string {
  try {
    return platform.hostname();
  } catch {
    return "";
  }
}
