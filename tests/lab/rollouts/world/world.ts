/** A fleet of whole agents in virtual time, and the commands that operators type on its hosts. */
import { setImmediate } from "node:timers";
import { GOOD, type Release } from "./application.ts";
import { Command } from "./command.ts";
import { Host, type Run } from "./host.ts";
import type { HostSpec } from "./host_spec.ts";
import { loadModules } from "./modules.ts";
import { Stage } from "./stage.ts";

await loadModules();

/** Code that waits for a promise runs once in this time. A shorter step makes all seeds slower. */
const STEP_MS = 50;
/** Longer than the defaults of `-wait` and `-restart-timeout` together. */
const PATIENCE_MS = 1_500_000;
/** After this time, all agents know each other and their services. */
const START_MS = 12_000;

export class World extends Stage {
  readonly hosts: readonly Host[];
  readonly commands: Command[] = [];

  constructor(specs: readonly HostSpec[], seed = 1) {
    super(seed);
    this.hosts = specs.map((spec, index) => new Host(this, spec, `10.1.0.${index + 1}`));
    this.addresses.push(...this.hosts.map(({ ip }) => ip));
  }

  get runs(): Run[] {
    return this.hosts.flatMap(({ runs }) => runs).sort((a, b) => a.number - b.number);
  }

  get rollouts(): Command[] {
    return this.commands.filter(({ isRollout }) => isRollout).flatMap((first) =>
      first.sequel ? [first, first.sequel] : first
    );
  }

  host(name: string): Host {
    return this.hosts.find((host) => host.name === name)!;
  }

  /** Says how a version differs from a good one. */
  release(version: string, differences: Partial<Release>): void {
    this.releases.set(version, { ...GOOD, ...differences });
    this.tell("build", `${version} ${JSON.stringify(differences)}`);
  }

  async start(startMs = START_MS): Promise<this> {
    for (const host of this.hosts.filter(({ spec }) => !spec.isLate)) {
      host.start();
      await this.pass(STEP_MS);
    }
    await this.pass(startMs);
    return this;
  }

  /** Starts a command. See {@linkcode Command}. */
  type(host: Host, line: string): Command {
    const command = new Command(this, host, line, `$${this.commands.length + 1}`);
    this.commands.push(command);
    command.start();
    return command;
  }

  /** Runs a command to its end. */
  run(host: Host, line: string): Promise<Command> {
    return this.finish(this.type(host, line));
  }

  async finish(command: Command): Promise<Command> {
    await this.reach(() => (command.sequel ?? command).isOver, `the end of ${command.label}`);
    return command;
  }

  async pass(durationMs: number): Promise<void> {
    const endMs = this.nowMs + durationMs;
    await this.reach(() => this.nowMs >= endMs);
  }

  /** Lets time pass until the condition holds. @throws {Error} if it never does. */
  async reach(isReached: () => unknown, what = `${isReached}`): Promise<void> {
    const endMs = this.nowMs + PATIENCE_MS;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      for (const host of this.hosts) host.look();
      if (isReached()) return;
      if (this.nowMs >= endMs) throw new Error(`Never reached: ${what}`);
      this.network.clock.runFor(STEP_MS);
    }
  }
}
