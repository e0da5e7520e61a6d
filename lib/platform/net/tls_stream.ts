/** Connects over TLS. Deno's own function cannot accept every certificate, so this file uses that of Node.js. */
import { connect } from "node:tls";
import { joinHostPort, parseIp } from "../../base/address.ts";
import { TransportError } from "../../base/errors.ts";
import { resolveHost } from "../deno_host.ts";
import { dialLookupError, systemErrorText } from "../go_errors.ts";
import type { ClientStream, TlsOptions } from "./client_stream.ts";

/** Tries the addresses of a host in order. @throws {TransportError} the failure of the first address. */
export async function dialTls(host: string, port: number, options: TlsOptions): Promise<ClientStream> {
  const ips = await resolveHost(host).catch((cause) => {
    throw dialLookupError(cause);
  });
  let firstError: unknown;
  for (const ip of ips) {
    options.canceled.throwIfAborted();
    try {
      return await handshake(host, ip, port, options);
    } catch (cause) {
      const isRefused = (cause as { code?: unknown }).code === "ECONNREFUSED";
      const text = `dial tls ${joinHostPort(ip, port)}: ${
        isRefused ? "connection refused" : systemErrorText(cause)
      }`;
      firstError ??= new TransportError(isRefused ? "refused" : "local", text, { cause });
    }
  }
  throw firstError;
}

function handshake(name: string, ip: string, port: number, options: TlsOptions): Promise<ClientStream> {
  const socket = connect({
    host: ip,
    port,
    // RFC 6066 allows no IP address as the name of a server.
    ...(parseIp(name) === undefined && { servername: name }),
    rejectUnauthorized: !options.skipsVerify,
  });
  return new Promise((resolve, reject) => {
    socket.on("error", reject);
    socket.on("close", () => reject(new Error("the connection was closed during the handshake")));
    options.canceled.addEventListener("abort", () => {
      socket.destroy();
      reject(new Error("i/o timeout"));
    });
    socket.on("secureConnect", () => {
      const chunks = socket[Symbol.asyncIterator]();
      resolve({
        read: () => chunks.next().then(({ value }) => value ?? null, () => null),
        write: (bytes) => void socket.write(bytes),
        close: () => void socket.destroy(),
      });
    });
  });
}
