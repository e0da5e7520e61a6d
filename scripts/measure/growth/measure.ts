/** Measures one agent with n members in its list. The members do not exist: a thread answers pings in their place. */
import { encodeAlive } from "../../../lib/memberlist/messages/messages.ts";
import { encodeCompound } from "../../../lib/wire/compound.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import { type RunningAgent, sleep } from "../../../tests/lab/agents.ts";
import { encodeMembers, injectMembers, memberAt } from "../bench/inject.ts";
import { cpuPerOperation, memoryKib } from "../bench/measure.ts";
import { median } from "../tables.ts";
import type { Side } from "../bench/meter.ts";
import { floodPackets, pingBytes } from "../bench/ping_flood.ts";
import { type Responder, settled, startResponder } from "../bench/responder.ts";
import { RpcFlood } from "../bench/rpc_rate.ts";
import { AGENT_NAME, startAgent } from "../bench/subjects.ts";
import type { Measured } from "./figures.ts";

/**
 * Maximum wait until an agent has sent its broadcasts about all members in its list. With 10 000 members, this takes
 * about eight minutes.
 */
const SETTLE_MS_MAX = 720_000;
/**
 * The time between an agent's last broadcast and its measurement. In this time, it collects the garbage of the
 * broadcasts: at the request of lib/daemon/idle_collector.ts, and again if V8 decides to shrink the heap.
 */
const WARM_MS = 60_000;
/**
 * Interval between two pings to the agent. In a real cluster, other members probe an agent once per second on average.
 */
const PROBED_EVERY_MS = 1_000;
const REST_MS = 6_000;
/** The number of periods over which the idle agent is measured. The median is used, because a push/pull inflates one. */
const RESTS = 5;
const REQUESTS = 31;
const ALIVES = 8;
const PACKETS = 10_000;
/** The number of different gossip packets that the measurement sends to the agent. */
const PACKET_KINDS = 512;

/** An agent to measure, and a thread that answers pings in place of the members in the agent's list. */
export class GrowthSubject {
  private constructor(
    readonly members: number,
    readonly agent: RunningAgent,
    readonly responder: Responder,
    readonly mergeBytes: number,
  ) {}

  /**
   * Starts an agent, and adds `members` members to its list. The agent then broadcasts messages about these members.
   * {@linkcode settle} waits for the end of these broadcasts.
   */
  static async start(side: Side, members: number): Promise<GrowthSubject> {
    const host = `${side.network}.${20 + Math.round(Math.log10(members))}`;
    const agent = await startAgent(side, host, ["-profile=local"]);
    const responder = await startResponder();
    try {
      await injectMembers(host, members, responder.port);
      // The agent has all members now. So its reply to this second push/pull has the full size.
      const reply = await injectMembers(host, members, responder.port);
      const bytes = encodeMembers(members, responder.port).length + reply;
      return new GrowthSubject(members, agent, responder, bytes);
    } catch (error) {
      responder.close();
      await agent.kill();
      throw error;
    }
  }

  /**
   * Waits until the agent has sent all broadcasts, and then starts to ping the agent. Then waits until its memory
   * use is steady.
   */
  async settle(): Promise<void> {
    const isSettled = await settled(this.responder, SETTLE_MS_MAX);
    if (!isSettled) {
      console.error(`${this.members} members: broadcasts still pending after ${SETTLE_MS_MAX} ms`);
    }
    this.responder.ping(this.agent.spec.host, AGENT_NAME, PROBED_EVERY_MS);
    await sleep(WARM_MS);
  }

  async measure(): Promise<Measured> {
    const rests: number[] = [];
    for (let i = 0; i < RESTS; i++) rests.push(await this.#restBytes());
    const { anonymous } = await memoryKib(this.agent.pid);
    return {
      restBytes: median(rests),
      memoryKib: anonymous,
      membersMs: await this.#membersMs(),
      mergeCpuMs: await this.#mergeCpuMs(),
      mergeBytes: this.mergeBytes,
      packetCpuUs: await this.#packetCpuUs(),
    };
  }

  async stop(): Promise<void> {
    this.responder.close();
    await this.agent.kill();
  }

  async #restBytes(): Promise<number> {
    const before = await this.responder.traffic();
    const startMs = performance.now();
    await sleep(REST_MS);
    const after = await this.responder.traffic();
    const seconds = (performance.now() - startMs) / 1_000;
    const bytes = after.bytesIn - before.bytesIn + after.bytesOut - before.bytesOut;
    return bytes / seconds;
  }

  async #membersMs(): Promise<number> {
    const flood = await RpcFlood.connect(this.agent.spec.host, "members");
    await flood.run(10);
    const times: number[] = [];
    for (let i = 0; i < REQUESTS; i++) {
      const startMs = performance.now();
      await flood.run(1);
      times.push(performance.now() - startMs);
    }
    flood.close();
    return median(times);
  }

  async #mergeCpuMs(): Promise<number> {
    const count = Math.max(5, Math.min(200, Math.round(20_000 / this.members)));
    const merge = async () => {
      for (let i = 0; i < count; i++) {
        await injectMembers(this.agent.spec.host, this.members, this.responder.port);
      }
    };
    await merge();
    return await cpuPerOperation(this.agent.pid, count, merge) / 1_000;
  }

  async #packetCpuUs(): Promise<number> {
    const packets = gossipPackets(this.members, this.responder.port);
    const flood = async () => {
      const answered = await floodPackets(this.agent.spec.host, packets, PACKETS);
      if (answered < PACKETS * 0.99) throw new Error(`only ${answered} of ${PACKETS} packets were answered`);
    };
    await flood();
    return await cpuPerOperation(this.agent.pid, PACKETS, flood);
  }
}

/**
 * Creates gossip packets about members that the agent already knows. Each packet also has a ping, because the
 * measurement needs an answer to every packet.
 */
export function gossipPackets(members: number, port: number): Uint8Array[] {
  const writer = new MsgpackWriter();
  return Array.from({ length: PACKET_KINDS }, (_, kind) => {
    const parts = Array.from({ length: ALIVES }, (_, i) => {
      // Take members from the whole list, in steps of 7919. The step is a prime number, so no member is taken again
      // before all others have been taken.
      const index = (kind * ALIVES + i) * 7_919 % members;
      encodeAlive(writer.reset(), memberAt(index, port));
      return writer.copy();
    });
    encodeCompound(writer.reset(), [...parts, pingBytes(AGENT_NAME, kind + 1)]);
    return writer.copy();
  });
}
