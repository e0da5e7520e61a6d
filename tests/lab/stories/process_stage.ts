/** A cluster of real agents on loopback addresses. Everything that happens to them is also written to the record. */
import { Address } from "../../../lib/base/address.ts";
import { type ChangeKind, TruthChecker } from "./checker.ts";
import { ProcessMember } from "./process_member.ts";
import { TruthRecord } from "./record.ts";
import type { Stage } from "./stage.ts";

const GOSSIP_PORT = 7946;
/** Time until a service manager starts an ended agent again. */
const AGAIN_MS = 1_000;
/** Interval between two comparisons of the member lists with the truth. */
const COMPARED_EVERY_MS = 50;

export interface ProcessStageOptions {
  /** The agents' addresses are in 127.22.0.0/16, from this number on. */
  readonly firstAddress: number;
  /** The executable of each member. */
  readonly binaries: readonly string[];
  readonly profile: "lan" | "local";
  /** An empty directory. The agents' logs are there. */
  readonly directory: string;
}

/** Nobody has to know a member that has started, but does not answer yet. */
class ProcessRecord extends TruthRecord {
  readonly #members: readonly ProcessMember[];

  constructor(members: readonly ProcessMember[]) {
    super(() => performance.now());
    this.#members = members;
  }

  override changedMs(observer: string, name: string): number {
    const isStarting = this.#members.some((member) => {
      return member.name === name && member.running && !member.answers;
    });
    return isStarting ? performance.now() : super.changedMs(observer, name);
  }
}

export class ProcessStage implements Stage {
  readonly record: TruthRecord;
  readonly checker: TruthChecker;
  readonly members: readonly ProcessMember[];
  readonly cluster: Stage["cluster"];
  /** Number of changes that all members must soon know. */
  changes = 0;
  readonly #options: ProcessStageOptions;
  readonly #comparing: ReturnType<typeof setInterval>;
  #address: number;
  /** Number of faults that `truth.log` has. */
  #noted = 0;
  #isClosed = false;

  constructor(options: ProcessStageOptions) {
    this.#options = options;
    this.#address = options.firstAddress;
    const members = options.binaries.map((binary, index) => this.#member(binary, `n${index}`));
    this.members = members;
    this.cluster = {
      get running() {
        return members.filter(({ answers }) => answers);
      },
      node: (index) => members[index]!,
    };
    this.record = new ProcessRecord(members);
    this.checker = new TruthChecker(this.record, members, () => this.nowMs);
    this.#comparing = setInterval(() => this.#compare(), COMPARED_EVERY_MS);
  }

  get nowMs(): number {
    return performance.now();
  }

  later(delayMs: number, action: () => void): void {
    setTimeout(() => {
      if (!this.#isClosed) action();
    }, delayMs);
  }

  /** Writes what happened, and what was reported about it, to `truth.log`. */
  note(text: string): void {
    const line = `${new Date().toISOString()} ${text}\n`;
    Deno.writeTextFileSync(`${this.#options.directory}/truth.log`, line, { append: true });
  }

  freshAddress(): Address {
    const number = this.#address++;
    return Address.fromHost(`127.22.${number >> 8}.${number & 0xff}`, GOSSIP_PORT);
  }

  /** The others have to know the member from the moment when it answers. */
  start(member: ProcessMember, kind: ChangeKind): void {
    const { name, address } = member;
    this.note(`${name} starts at ${address}: ${member.binary}`);
    this.record.became(name, "running", address);
    this.checker.forget([name]);
    this.#run(member, [], () => {
      this.note(`${name} answers`);
      this.record.became(name, "running", address);
      this.#onChange(kind, [name]);
    });
  }

  startHidden(member: ProcessMember): void {
    const announced = this.freshAddress();
    this.note(`${member.name} starts at ${member.address}, and announces ${announced}`);
    this.record.became(member.name, "hidden", announced);
    this.checker.forget([member.name]);
    this.#run(member, [`-advertise=${announced.host}`], () => {});
  }

  crash(member: ProcessMember): void {
    this.#end(member, "SIGKILL");
  }

  terminate(member: ProcessMember): void {
    this.#end(member, "SIGTERM");
  }

  leave(member: ProcessMember): void {
    const { name, address } = member;
    if (!member.running) return this.record.became(name, "crashed", address);
    const isHidden = this.record.fateOf(name) === "hidden";
    this.note(`${name} begins to leave`);
    this.checker.forget([name]);
    this.record.became(name, isHidden ? "unclear" : "leaving", address);
    void member.leave(() => {
      this.note(`${name} has left`);
      if (isHidden) return;
      this.record.became(name, "left", address);
      this.#onChange("leave", [name]);
    });
  }

  forceLeave(by: ProcessMember, member: ProcessMember): void {
    this.note(`force-leave of ${member.name} on ${by.name}`);
    this.record.became(member.name, member.running ? "running" : "forced", member.address);
    void by.forceLeave(member.name);
  }

  startTwin(): never {
    throw new Error("the stage of real agents has no twins");
  }

  retag(): never {
    throw new Error("the stage of real agents has no tags");
  }

  disturb(): never {
    throw new Error("the stage of real agents has no cuts, pauses or loss");
  }

  /** Ends all agents. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#comparing);
    await Promise.all(this.members.map((member) => member.close()));
  }

  /** Starts the agent. It joins through the first member. */
  #run(member: ProcessMember, args: readonly string[], onAnswer: () => void): void {
    const [first] = this.members;
    const join = member === first ? [] : [`-retry-join=${first!.address.host}`, "-retry-interval=1s"];
    member.start([`-profile=${this.#options.profile}`, ...join, ...args], onAnswer);
  }

  #onChange(kind: ChangeKind, names: readonly string[]): void {
    this.changes++;
    this.checker.onChange(kind, names);
  }

  #compare(): void {
    this.checker.compare();
    for (const { observer, harm, text } of this.checker.faults.slice(this.#noted)) {
      this.note(`WRONG: ${observer} ${text} (${harm})`);
    }
    this.#noted = this.checker.faults.length;
  }

  #end(member: ProcessMember, signal: "SIGKILL" | "SIGTERM"): void {
    const { name, address, isLeaving } = member;
    if (!member.running) return this.record.became(name, "crashed", address);
    member.end(signal);
    this.note(`${name} gets ${signal}`);
    this.record.became(name, isLeaving ? "unclear" : "crashed", address);
    if (isLeaving) this.checker.forget([name]);
    else this.#onChange("crash", [name]);
  }

  #member(binary: string, name: string): ProcessMember {
    const member: ProcessMember = new ProcessMember({
      binary,
      name,
      address: this.freshAddress(),
      directory: this.#options.directory,
      onReport: (report) => this.checker.onCall(name, report),
      onQuit: () => this.#onQuit(member),
    });
    return member;
  }

  /** A service manager starts the agent again, unless its story does something else. */
  #onQuit(member: ProcessMember): void {
    const { name, address } = member;
    this.note(`${name} has ended itself`);
    this.checker.fail(name, name, { harm: "quit", text: "ends itself" });
    const isStaying = this.record.fateOf(name) === "running";
    this.record.became(name, "crashed", address);
    this.#onChange("crash", [name]);
    const { length } = this.record.phasesOf(name);
    this.later(AGAIN_MS, () => {
      if (isStaying && this.record.phasesOf(name).length === length) this.start(member, "restart");
    });
  }
}
