/**
 * What must be true of the secrets that handlers get, even if commands overlap and the network fails. The checker in
 * tests/lab/rollouts/secrets is stricter, because its commands run one at a time.
 */
import type { Command } from "../world/command.ts";
import type { Host, Run } from "../world/host.ts";
import type { World } from "../world/world.ts";
import { CONFUSION_MS, GOSSIP_MS, isCalm, type Verdicts } from "./facts.ts";

/** The handlers list the second one under `secrets`. */
export const SECRET_NAMES = [".env", "cert"];

/** Each command sends a content of its own. */
export interface Send {
  readonly content: string;
  readonly command: Command;
}

export class SecretRules {
  /** @param sends the first one is for all hosts, and none is a `-drop`. */
  constructor(readonly world: World, readonly sends: readonly Send[], readonly verdicts: Verdicts) {}

  judge(): void {
    for (const run of this.sends.length > 0 ? this.world.runs : []) if (run.files) this.#judgeRun(run);
  }

  /** A host stores no secret that went only to others. */
  judgeAtRest(): void {
    const { world } = this;
    for (const host of world.hosts.filter(({ isUp }) => isUp)) {
      const stored = Array.from(
        host.largeFiles.disk.files.values(),
        (bytes) => textOf(bytes.subarray(0, 64)),
      );
      for (const { command, content } of this.sends.filter(({ content }) => stored.includes(content))) {
        const holds = maySelect(command, host, 0, world.nowMs);
        this.verdicts.expect(
          "stored",
          holds,
          world.nowMs,
          `${host.name} stores ${content.trim()} of other hosts`,
        );
      }
    }
  }

  /** After a command for all hosts has succeeded, they all have this secret. */
  judgeArrival({ content, command }: Send, hosts: readonly Host[]): void {
    for (const { name, runs } of hosts) {
      const holds = secretOf(runs.at(-1)) === content;
      this.verdicts.expect("good", holds, this.world.nowMs, `${name} lacks the secret of ${command.label}`);
    }
  }

  #judgeRun(run: Run): void {
    const { host, startMs } = run;
    const expect = (kind: string, holds: boolean, text: string) =>
      this.verdicts.expect(kind, holds, startMs, `run #${run.number} on ${host.name} ${text}`);
    const content = secretOf(run);
    if (this.#knowsOf(this.sends[0]!, run)) expect("needed", content !== undefined, "has no secret");
    if (content === undefined) return;
    const send = this.sends.find((each) => each.content === content);
    if (send === undefined) return expect("files", false, "has a damaged secret");
    const { command } = send;
    const named = this.sends.find((each) => each.command.hasFollowed(run));
    // A host may have moved to another group since the command selected it.
    if (named !== undefined && maySelect(named.command, host, startMs, startMs)) {
      expect("named", named === send, `lacks the secret of ${named.command.label}`);
    }
    // A leader that was out of touch knows old tags. A host that can't get its new group's copy still rolls back.
    const isInformed = isCalm(this.world, this.world.hosts, startMs) &&
      !this.#mayGoBack(command.startMs, run);
    const isMeant = maySelect(command, host, isInformed ? startMs - CONFUSION_MS : 0, startMs);
    expect("meant", isMeant, `has the secret of ${command.label}, which is for other hosts`);
    const later = this.sends.findLast((each) =>
      this.#replaces(each, send, run) && this.#knowsOf(each, run) &&
      !this.#mayGoBack(each.command.startMs, run)
    );
    const text = `has the secret of ${command.label}, which ${later?.command.label} replaced`;
    expect("replaced", later === undefined, text);
    const hasFailed = command.exitCode === 1 && command.endMs + CONFUSION_MS < startMs &&
      command.results.some(({ status }) => status === "FAILED") && !command.isRetained;
    const hasWorked = host.runs.some((each) =>
      each.startMs < startMs && each.outcome === "ok" && secretOf(each) === content
    );
    if (hasFailed && isInformed) expect("failed", hasWorked, `has the secret of the failed ${command.label}`);
  }

  /** True if the send followed the earlier one, certainly selects the host, and had succeeded before the run. */
  #replaces({ command }: Send, earlier: Send, { host, startMs }: Run): boolean {
    const [tag] = command.values("tag");
    const isSelected = tag === undefined
      ? maySelect(command, host, 0, startMs)
      : host.specsIn(0, startMs).every(({ tags }) => tag === `group=^${tags!["group"]}$`);
    return isSelected && command.hasSucceeded && command.endMs + GOSSIP_MS < startMs &&
      earlier.command.endMs <= command.startMs &&
      // Otherwise, neither leader may have heard of the other's send, and either can win.
      (earlier === this.sends[0] ||
        isCalm(this.world, this.world.hosts, earlier.command.startMs, command.endMs));
  }

  /** True if the host has run with the send itself, or can ask a host that has. */
  #knowsOf({ content }: Send, run: Run): boolean {
    const { world } = this;
    const { host, startMs } = run;
    return world.runs.some((other) => {
      const { buildsMs, diskFaults, up } = other.host;
      const isStored = !buildsMs.some((ms) => other.startMs < ms && ms <= startMs) &&
        !diskFaults.ever(other.startMs, startMs);
      const isReachable = up.always(startMs - CONFUSION_MS, startMs) &&
        isCalm(world, [other.host], startMs) &&
        (host.up.always(startMs - CONFUSION_MS, startMs) ||
          !world.commands.some((each) => each.hasFollowed(run)));
      return secretOf(other) === content && other.outcome === "ok" && other.endMs < startMs && isStored &&
        (other.host === host || isReachable);
    });
  }

  /** True if a rollback was running at some time between this moment and the run. */
  #mayGoBack(sinceMs: number, { startMs }: Run): boolean {
    return this.world.rollouts.some((command) =>
      command.isRollback && command.startMs <= startMs && command.endMs >= sinceMs && !command.isRefused
    );
  }
}

/** True if the command's filter matched the host at some time in this period. */
function maySelect(command: Command, host: Host, fromMs: number, untilMs: number): boolean {
  const [[tag], nodes] = [command.values("tag"), command.values("node")];
  return command.startMs <= untilMs && (nodes.length === 0 || nodes.includes(host.name)) &&
    (tag === undefined ||
      host.specsIn(fromMs, untilMs).some(({ tags }) => tag === `group=^${tags!["group"]}$`));
}

function secretOf(run: Run | undefined): string | undefined {
  const [bytes] = SECRET_NAMES.flatMap((name) => run?.files?.get(name) ?? []);
  return bytes && textOf(bytes);
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
