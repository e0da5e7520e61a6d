/**
 * Answers pings in place of members that do not exist. One port receives the pings to every address in 127.0.0.0/8. The
 * answers come from a separate thread, so that the measurement does not delay them.
 */
import { sleep } from "../../../tests/lab/agents.ts";

/** Packets and bytes at the port of a {@linkcode Responder}, since its start. */
export interface AnsweredTraffic {
  readonly packetsIn: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

/** A thread that answers pings in place of members that do not exist. */
export interface Responder {
  readonly port: number;
  traffic(): Promise<AnsweredTraffic>;
  /**
   * Pings `host:7946` every `intervalMs` from now on. In a real cluster, the agent receives such pings from the other
   * members.
   */
  ping(host: string, name: string, intervalMs: number): void;
  close(): void;
}

/** A request to the thread that answers pings. */
export type ResponderCommand =
  | { readonly kind: "traffic" }
  | { readonly kind: "ping"; readonly host: string; readonly name: string; readonly intervalMs: number };

/**
 * A message from the thread that answers pings. The first message has the thread's port. Each later message is the
 * reply to a request for the traffic.
 */
export type ResponderReply = { readonly port: number } | AnsweredTraffic;

/** Starts a thread that answers pings, and waits until the thread has opened its port. */
export async function startResponder(): Promise<Responder> {
  const worker = new Worker(new URL("responder_worker.ts", import.meta.url), { type: "module" });
  // Only one request is pending at a time, so the next message is the reply to it.
  const next = () =>
    new Promise<ResponderReply>((resolve, reject) => {
      worker.onmessage = (event) => resolve(event.data);
      worker.onerror = (event) => reject(new Error(event.message));
    });
  const { port } = await next() as { port: number };
  const send = (command: ResponderCommand) => worker.postMessage(command);
  return {
    port,
    traffic: () => {
      const reply = next();
      send({ kind: "traffic" });
      return reply as Promise<AnsweredTraffic>;
    },
    ping: (host, name, intervalMs) => send({ kind: "ping", host, name, intervalMs }),
    close: () => worker.terminate(),
  };
}

/**
 * Maximum number of packets that an agent without broadcasts sends in {@linkcode LOOK_MS}: one or two pings per second.
 */
const QUIET_PACKETS = 6;
const LOOK_MS = 3_000;

/** Waits until an agent has sent all its broadcasts. @returns false when that takes longer than `limitMs`. */
export async function settled(responder: Responder, limitMs: number): Promise<boolean> {
  const endMs = performance.now() + limitMs;
  for (let before = -Infinity; performance.now() < endMs;) {
    await sleep(LOOK_MS);
    const { packetsIn } = await responder.traffic();
    if (packetsIn - before <= QUIET_PACKETS) return true;
    before = packetsIn;
  }
  return false;
}
