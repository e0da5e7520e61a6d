/**
 * Upgrades a connection to TLS. This module uses the Node.js API because Deno's API cannot skip certificate
 * verification.
 */
import { on, once } from "node:events";
import { connect as connectTcp } from "node:net";
import { checkServerIdentity, connect as connectTls, type PeerCertificate, type TLSSocket } from "node:tls";
import { parseIp } from "../../base/address.ts";
import { errorText } from "../../base/error_text.ts";
import type { StreamConnection, StreamListener } from "../platform.ts";
import { pause } from "../waiting.ts";
import type { ClientStream, TlsOptions } from "./client_stream.ts";
import { listenStream } from "./deno_stream.ts";

const LOOPBACK = "127.0.0.1";
/** How long to wait after the connection closes for the TLS socket to report a more specific error. */
const ERROR_WAIT_MS = 100;
/** The advice for an error whose text contains the key. */
const ADVICE: Readonly<Record<string, string>> = {
  "CaUsedAsEndEntity": "Make the certificate with CA:FALSE, or sign it with a separate authority",
  // Deno 2.9 gives this text for both causes.
  "unable to verify the first certificate":
    "Check whether it has expired, or whether its authority or an intermediate certificate is missing",
};

/**
 * See `Platform.startTls`.
 *
 * Deno 2.4 cannot close a socket during the TLS handshake, so every health check of a frozen server would leak a file
 * descriptor. The handshake does end when the other side closes. The TLS socket therefore connects to this process,
 * which relays the bytes to `connection`.
 */
export async function startTls(connection: StreamConnection, options: TlsOptions): Promise<ClientStream> {
  const { host, skipsVerify, authorities } = options;
  const listener = listenStream(LOOPBACK, 0);
  void connection.released().then(() => listener.close());
  const plain = connectTcp(listener.port, LOOPBACK).pause();
  await once(plain, "connect");
  void relay(listener, `${LOOPBACK}:${plain.localPort}`, connection);
  const socket = connectTls({
    socket: plain.on("error", () => {}),
    host,
    // RFC 6066 does not allow an IP address as the server name (SNI).
    ...(parseIp(host) === undefined && { servername: host }),
    rejectUnauthorized: !skipsVerify,
    ...(authorities && { ca: authorities }),
    checkServerIdentity: identityError,
  });
  skipIssuers(socket);
  const close = () => {
    connection.close();
    socket.destroy();
    plain.destroy();
  };
  await new Promise((resolve, reject) => {
    const onClose = () => reject(new Error("the connection was closed during the handshake"));
    socket.on("secureConnect", resolve).on("error", reject).on("close", onClose);
    void connection.released().then(() => pause(ERROR_WAIT_MS)).then(onClose);
  }).catch((cause) => {
    close();
    fail(cause);
  });
  // Unlike the socket's own iterator, this one yields the bytes that arrived before an error. Many servers close
  // without TLS's close_notify, which is an error in Deno 2.4.
  const chunks = on(socket, "data");
  for (const event of ["end", "close"]) socket.on(event, () => socket.emit("data", null));
  return {
    read: () => chunks.next().then(({ value }) => value?.[0] ?? null, fail),
    write: (bytes) => void socket.write(bytes),
    close,
  };
}

/**
 * After it has verified the chain, Deno 2.9 calls `getPeerCertificate(true)` to compare the names. That call parses
 * every issuer again, outside any of our `try` blocks: it throws on a damaged certificate, and loops forever on two
 * that signed each other. The names are in the server's own certificate, so the issuers aren't needed.
 */
function skipIssuers(socket: TLSSocket): void {
  const { getPeerCertificate } = socket;
  Object.assign(socket, { getPeerCertificate: () => getPeerCertificate.call(socket, false) });
}

/** Deno 2.9 throws if an alternative name contains a quotation mark. Uncaught, that would stop the process. */
function identityError(host: string, certificate: PeerCertificate): Error | undefined {
  try {
    return checkServerIdentity(host, certificate);
  } catch (cause) {
    return new Error(errorText(cause), { cause });
  }
}

function fail(cause: unknown): never {
  const text = errorText(cause).trim();
  const advice = Object.entries(ADVICE).find(([sign]) => text.includes(sign))?.[1];
  throw new Error(`TLS: ${text}${advice === undefined ? "" : `. ${advice}`}`, { cause });
}

/**
 * Relays data between a client of `listener` and `connection`. When either side ends, closes both.
 * @param remote the address of that client. Every user of this host can connect to the listener, too.
 */
async function relay(listener: StreamListener, remote: string, connection: StreamConnection): Promise<void> {
  let inner = await listener.accept();
  while (inner !== null && inner.remote !== remote) {
    inner.close();
    inner = await listener.accept();
  }
  listener.close();
  if (inner === null) return;
  void pass(inner, connection);
  void pass(connection, inner);
  await connection.released();
  inner.close();
}

async function pass(from: StreamConnection, to: StreamConnection): Promise<void> {
  for (let bytes = await from.read(); bytes !== null; bytes = await from.read()) {
    to.write(bytes);
    await to.drained();
  }
  to.close();
}
