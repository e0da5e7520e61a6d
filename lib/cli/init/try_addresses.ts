/**
 * Checks that the agents listed in a join secret accept the secret's encryption key. Uses a TCP ping to avoid actually
 * joining the cluster.
 */
import { createKeyring } from "../../agent/gossip_keys.ts";
import type { Invitation } from "../../agent/invitation.ts";
import { resolveJoinAddress } from "../../agent/resolver.ts";
import { waitAtMost } from "../../support/timing.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { errorText } from "../../base/error_text.ts";
import { TransportError, WireError } from "../../base/errors.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import { DEFAULT_PORT } from "../../agent/config/address_choice.ts";
import { createPing, encodePing, MessageType } from "../../memberlist/messages/messages.ts";
import { StreamFrames, WrongKeyError } from "../../memberlist/network/stream_frames.ts";
import type { Platform, StreamConnection } from "../../platform/platform.ts";
import { Label } from "../../wire/label.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";

/** Applies separately to connecting and to waiting for the reply. */
const TIMEOUT_MS = 5_000;
/** Far longer than any ack or error reply. */
const REPLY_BYTES_MAX = 4_096;

/** The reasons why the check of an address can fail. */
export const FAULTS = {
  otherKey: "uses a different key",
  noKey: "is running without a key. If you already ran 'serf init' there, restart its agent",
  refused: "refused the connection. Start its agent, or open the port for TCP and UDP",
  silent: "is not responding. Start the host, or open the port for TCP and UDP",
  closed:
    "closed the connection. Make sure that its 'label' matches the secret, and check its 'allowed_networks'",
  noAgent: "did not respond like a Serf agent. Check that this is the gossip port",
} as const;

export interface Trial {
  readonly address: string;
  /** One of {@linkcode FAULTS}, or a local error. Undefined if an agent accepted the key. */
  readonly fault: string | undefined;
  /** The source IP address of the connection. */
  readonly source?: string | undefined;
}

/** @param invitation must have a valid key and label. */
export async function tryAddresses(
  { key, label, addresses }: Invitation,
  platform: Platform,
  defaultPort = DEFAULT_PORT,
): Promise<Trial[]> {
  const keyring = await createKeyring([decodeGoBase64(key)]);
  const { random } = platform;
  const frames = new StreamFrames({ label: new Label(label), compression: false, keyring, random });
  return await Promise.all(addresses.map(async (address) => {
    return { address, ...await ping(address, defaultPort, frames, platform) };
  }));
}

async function ping(
  address: string,
  defaultPort: number,
  frames: StreamFrames,
  platform: Platform,
): Promise<Omit<Trial, "address">> {
  let connection: StreamConnection;
  try {
    const [first] = await resolveJoinAddress(address, { defaultPort, family: undefined }, platform);
    connection = await platform.dialStream(first!.host, first!.port, TIMEOUT_MS);
  } catch (error) {
    const kind = error instanceof TransportError ? error.kind : "local";
    if (kind === "local") return { fault: `cannot be contacted: ${errorText(error)}` };
    return { fault: kind === "refused" ? FAULTS.refused : FAULTS.silent };
  }
  const writer = new MsgpackWriter();
  // Omit the node name, so that any agent will answer the ping.
  encodePing(writer, createPing());
  connection.write(frames.encode(writer.view(), "request"));
  let fault: string | undefined = FAULTS.silent;
  const judged = readReply(connection, frames).then((reply) => {
    fault = faultOf(reply, frames);
  });
  await waitAtMost(platform.clock, judged, TIMEOUT_MS);
  connection.close();
  return { fault, source: connection.localHost };
}

async function readReply(connection: StreamConnection, frames: StreamFrames): Promise<Uint8Array> {
  const reader = frames.newFrameReader("reply");
  let reply = NO_BYTES;
  for (let chunk = await connection.read(); chunk !== null; chunk = await connection.read()) {
    reply = Uint8Array.from([...reply, ...chunk]);
    if (reply.length > REPLY_BYTES_MAX || reader.scan(reply, reply.length) > 0) break;
  }
  return reply;
}

function faultOf(reply: Uint8Array, frames: StreamFrames): string | undefined {
  if (reply.length === 0) return FAULTS.closed;
  try {
    return frames.decode(reply, "reply")[0] === MessageType.ack ? undefined : FAULTS.noAgent;
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    if (!(error instanceof WrongKeyError)) return FAULTS.noAgent;
    return reply[0] === MessageType.encrypt ? FAULTS.otherKey : FAULTS.noKey;
  }
}
