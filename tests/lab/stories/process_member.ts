/** A member whose agent is a process on this machine. Its reports and its member list come over RPC. */
import { Address } from "../../../lib/base/address.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { type EventRecord, RpcClient } from "../../../lib/rpc/rpc_client.ts";
import type { RpcMember } from "../../../lib/rpc/messages.ts";
import type { MemberEventType } from "../../../lib/serf/members/member.ts";
import { sleep } from "../agents.ts";
import type { Report } from "./checker.ts";
import type { MemberList } from "./list_audit.ts";
import { type Claim, type Statement, UNKNOWN } from "./record.ts";
import type { Actor } from "./stage.ts";

/** Interval between two requests for the member list, and between two attempts to connect. */
const LOOK_MS = 100;
const MEMBER_EVENTS = "member-join,member-update,member-leave,member-failed";
/** Appends its time, in milliseconds since 1970, and the name of each failed member to a file. */
const FAILED_HANDLER = 'while read -r name rest; do echo "$(date +%s%3N) $name" >>"$FAILED_FILE"; done';
const PATH = "/usr/bin:/bin";

export interface ProcessMemberOptions {
  /** The executable of the agent. */
  readonly binary: string;
  readonly name: string;
  readonly address: Address;
  /** The directory of the agent's log, and of the file that its event handler writes. */
  readonly directory: string;
  readonly onReport: (report: Report) => void;
  /** Called when the agent ends although nobody has ended it. */
  readonly onQuit: () => void;
}

/** One process of a member. */
interface Life {
  child: Deno.ChildProcess | undefined;
  /** The connection to the agent, as soon as it answers. */
  client: RpcClient | undefined;
  /** True when the process has ended, or has been told to end. */
  isOver: boolean;
}

export class ProcessMember implements Actor, MemberList {
  readonly name: string;
  address: Address;
  /** True from SIGINT until the end of the process. */
  isLeaving = false;
  readonly #options: ProcessMemberOptions;
  #life: Life = { child: undefined, client: undefined, isOver: true };
  /** Resolves when the latest process has ended. */
  #ended: Promise<void> = Promise.resolve();
  #lives = 0;
  // The member list, as last received. Bounded: the members of the cluster.
  #entries: ReadonlyMap<string, Statement> = new Map();
  #listText = "";

  constructor(options: ProcessMemberOptions) {
    this.#options = options;
    this.name = options.name;
    this.address = options.address;
  }

  get binary(): string {
    return this.#options.binary;
  }

  get observer(): string {
    return this.name;
  }

  get running(): boolean {
    return !this.#life.isOver;
  }

  /** False while the agent starts. On a busy machine, this can take seconds. */
  get answers(): boolean {
    return this.running && this.#life.client !== undefined;
  }

  get revision(): string | undefined {
    return this.answers && !this.isLeaving ? `${this.#lives} ${this.#listText}` : undefined;
  }

  entryOf(name: string): Statement {
    return this.#entries.get(name) ?? UNKNOWN;
  }

  /**
   * Starts the agent as soon as the former process has ended.
   * @param onAnswer called when the agent answers.
   */
  start(args: readonly string[], onAnswer: () => void): void {
    const life: Life = { child: undefined, client: undefined, isOver: false };
    this.#life = life;
    this.#lives++;
    this.#entries = new Map();
    this.#listText = "";
    this.isLeaving = false;
    this.#ended = this.#ended.then(() => this.#run(life, args, onAnswer));
  }

  /** Ends the agent without a leave. */
  end(signal: "SIGKILL" | "SIGTERM"): void {
    this.#life.isOver = true;
    this.#signal(signal);
  }

  /** Makes the agent leave. @param onLeft called when the process has ended, unless somebody has killed it before. */
  async leave(onLeft: () => void): Promise<void> {
    const life = this.#life;
    this.isLeaving = true;
    while (life.client === undefined && !life.isOver) await sleep(LOOK_MS); // it does not handle signals yet
    if (life.isOver) return;
    this.#signal("SIGINT");
    await this.#ended;
    if (life.isOver) return;
    life.isOver = true;
    onLeft();
  }

  /** Declares on this member that another one has left. */
  async forceLeave(name: string): Promise<void> {
    await this.#life.client?.forceLeave(name, false).catch(() => {}); // the agent can end before it answers
  }

  /** Ends the agent, and waits until its process has ended. */
  async close(): Promise<void> {
    this.end("SIGKILL");
    await this.#ended;
  }

  /** The time in milliseconds since 1970 when the agent's handler last ran for the failure of this member. */
  async handledFailureMs(name: string): Promise<number | undefined> {
    const text = await Deno.readTextFile(this.#file("failed")).catch(() => "");
    const line = text.split("\n").findLast((each) => each.endsWith(` ${name}`));
    return line === undefined ? undefined : Number.parseInt(line);
  }

  #file(extension: string): string {
    return `${this.#options.directory}/${this.name}.${extension}`;
  }

  #signal(signal: Deno.Signal): void {
    try {
      this.#life.child?.kill(signal);
    } catch {
      // The process has already ended.
    }
  }

  async #run(life: Life, args: readonly string[], onAnswer: () => void): Promise<void> {
    if (life.isOver) return;
    const { host } = this.address;
    life.child = new Deno.Command("/bin/sh", {
      args: [
        ...["-c", 'log=$1; shift; exec "$@" >>"$log" 2>&1', "sh", this.#file("log"), this.#options.binary],
        ...["agent", `-node=${this.name}`, `-bind=${host}`, `-rpc-addr=${host}:7373`],
        ...[`-event-handler=member-failed=${FAILED_HANDLER}`, ...args],
      ],
      clearEnv: true,
      env: { PATH, FAILED_FILE: this.#file("failed") },
      stdin: "null",
      stdout: "null",
      stderr: "null",
    }).spawn();
    void this.#observe(life, `${host}:7373`, onAnswer);
    await life.child.status;
    if (life.isOver || this.isLeaving) return;
    life.isOver = true;
    this.#options.onQuit();
  }

  /** Receives the reports and the member list of a process until it ends. */
  async #observe(life: Life, rpc: string, onAnswer: () => void): Promise<void> {
    while (!life.isOver) {
      let client: RpcClient | undefined;
      try {
        client = await RpcClient.connect(createPlatform(), rpc, "");
        await client.stream(MEMBER_EVENTS, (record) => {
          if (!life.isOver && !this.isLeaving) this.#options.onReport(reportOf(record));
        });
        life.client = client;
        if (!life.isOver && !this.isLeaving) onAnswer();
        while (!life.isOver) {
          const members = await client.members();
          if (!life.isOver) this.#onList(members);
          await sleep(LOOK_MS);
        }
      } catch {
        await sleep(LOOK_MS); // the agent does not answer yet, or has ended
      } finally {
        client?.close();
      }
    }
  }

  #onList(members: readonly RpcMember[]): void {
    this.#entries = new Map(members.map(({ name, status, addr, port }) => {
      return [name, { claim: status as Claim, address: Address.fromBytes(addr, port), tag: "" }];
    }));
    const lines = [...this.#entries].map(([name, { claim, address }]) => `${name} ${claim} ${address}`);
    this.#listText = lines.sort().join();
  }
}

function reportOf(record: EventRecord): Report {
  const members = record.get("Members") as readonly EventRecord[];
  return {
    type: record.get("Event") as MemberEventType,
    members: members.map((member) => ({
      name: String(member.get("Name")),
      ip: member.get("Addr") as Uint8Array,
      port: Number(member.get("Port")),
    })),
  };
}
