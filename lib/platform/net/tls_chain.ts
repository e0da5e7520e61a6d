/**
 * Verifies a server's certificate chain a second time, on the runtimes that need it.
 *
 * If Deno 2.9.0 to 2.9.7 finds an X.509 v1 or malformed certificate in a chain, it only compares the issuers' names
 * with the authorities that the caller supplied. It never does this for the public roots. If the server's own
 * certificate is such a one, it doesn't verify the handshake's signature either.
 */
import { Buffer } from "node:buffer";
import { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { attempt } from "../../base/attempt.ts";
import { partsOf } from "./certificate_parts.ts";
import { hasSigned } from "./tls_signature.ts";

/** Bounds the number of signatures that a server can make the agent check. */
const CERTIFICATES_MAX = 12;
const PEM = /-----BEGIN [\w ]*CERTIFICATE-----([^-]*)-----END/g;

export function skipsSomeVerification(): boolean {
  return /^2\.9\.[0-7]$/.test(Deno.version.deno);
}

/** @throws {Error} unless valid certificates lead from the server's to one of the authorities. */
export async function verifyChain(socket: TLSSocket, authorities: string, nowMs: number): Promise<void> {
  // The public method throws on a damaged certificate, and loops on a cycle. See `skipIssuers` in tls_stream.ts.
  const { _handle } = socket as unknown as {
    _handle: { getPeerCertificateChain(): { certificates: Uint8Array[] } };
  };
  const [first, ...others] = _handle.getPeerCertificateChain().certificates.slice(0, CERTIFICATES_MAX);
  const [server] = parse(first!);
  // Anyone can copy a certificate and damage its unsigned part, and would then not have to prove that they own its key.
  if (server === undefined || partsOf(server.raw) === undefined) {
    throw new Error("the server's certificate is malformed");
  }
  if (!isCurrent(server, nowMs)) throw new Error("the certificate has expired, or is not yet valid");
  const roots = [...authorities.matchAll(PEM)].flatMap(([, body]) => parse(Buffer.from(body!, "base64")));
  if (roots.some(({ raw }) => raw.equals(server.raw))) return;
  const issuers = others.flatMap(parse).filter((each) => each.ca && isCurrent(each, nowMs));
  // A set visits the elements that are added during the loop, each only once.
  const reached = new Set([server]);
  for (const certificate of reached) {
    for (const root of roots) if (await hasSigned(root, certificate)) return;
    for (const issuer of issuers) {
      if (!reached.has(issuer) && await hasSigned(issuer, certificate)) reached.add(issuer);
    }
  }
  throw new Error("unable to verify the first certificate");
}

/** Returns no certificate if the bytes are damaged. The constructor would also accept PEM text hidden inside them. */
function parse(der: Uint8Array): X509Certificate[] {
  const certificate = attempt(() => new X509Certificate(der));
  return certificate?.raw.equals(der) ? [certificate] : [];
}

function isCurrent({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo);
}
