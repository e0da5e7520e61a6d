/**
 * Tracks which of an agent's services are drained (taken out of DNS). Both operators and deployments can drain a
 * service. A drain made by a deployment is called a _hold_.
 */
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import type { ChecksReport } from "./check_file.ts";
import { ALL, covers, type Hold } from "./targets.ts";

export class Drains {
  holds: readonly Hold[] = [];
  readonly #clock: Clock;
  /** The monotonic start time of each drain. Only services and copies configured at that time can be targets. */
  readonly #sinceMs = new Map<string, number>();

  constructor(clock: Clock, { drainedAtMs, drains = [] }: Partial<ChecksReport>) {
    this.#clock = clock;
    for (const { target, sinceMs } of [{ target: ALL, sinceMs: drainedAtMs }, ...drains]) {
      if (sinceMs !== undefined) {
        this.#sinceMs.set(target, clock.nowMs() - Math.max(0, clock.wallMs() - sinceMs));
      }
    }
  }

  get targets(): string[] {
    return [...this.#sinceMs.keys()];
  }

  /** The hold that determines this copy's state. A draining hold takes precedence over a failing hold. */
  holdOf(service: string, value: string): Hold | undefined {
    const holds = this.holds.filter(({ targets, except = [] }) =>
      !except.includes(service) && targets.some((target) => covers(target, service, value))
    );
    return holds.find(({ failure }) => failure === "") ?? holds[0];
  }

  /** True if an operator has drained this copy. */
  covers(service: string, value: string): boolean {
    return this.#sinceMs.keys().some((target) => covers(target, service, value));
  }

  /** The drains that `serf drain -off` ends for this target: its own drain, and any narrower drains within it. */
  within(target: string): string[] {
    return this.targets.filter((other) =>
      target === ALL || other === target || other.startsWith(`${target}=`)
    );
  }

  /** @returns false if the target is already drained. */
  begin(target: string): boolean {
    if (this.#sinceMs.has(target)) return false;
    this.#sinceMs.set(target, this.#clock.nowMs());
    return true;
  }

  /** @returns false if there is no such drain. */
  end(target: string): boolean {
    return this.#sinceMs.delete(target);
  }

  report(): Pick<ChecksReport, "drainedAtMs" | "drains"> {
    const all = Array.from(
      this.#sinceMs,
      ([target, atMs]) => ({ target, sinceMs: wallMsAt(this.#clock, atMs) }),
    );
    const whole = all.find(({ target }) => target === ALL);
    const drains = all.filter((drain) => drain !== whole);
    return { ...whole && { drainedAtMs: whole.sinceMs }, ...drains.length > 0 && { drains } };
  }
}
