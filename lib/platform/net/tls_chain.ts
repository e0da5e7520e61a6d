/**
 * Verifies a server's certificate chain a second time, on the runtimes that need it.
 *
 * If Deno 2.9.0 to 2.9.7 finds an X.509 v1 or malformed certificate in a chain, it only compares the issuers' names with
 * the authorities that the caller supplied. It never does this for the public roots. If the server's own certificate is
 * such a one, it doesn't verify the handshake's signature either.
 */
import { Buffer } from "node:buffer";
import { type KeyObject, X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { attempt } from "../../base/attempt.ts";

/** Bounds the number of signatures that a server can make the agent check. */
const CERTIFICATES_MAX = 12;
const PEM = /-----BEGIN [\w ]*CERTIFICATE-----([^-]*)-----END/g;
const SEQUENCE = 0x30;
const INTEGER = 0x02;
const BIT_STRING = 0x03;
/** Maps OpenSSL's name for a curve to its size in bits. */
const CURVES: Readonly<Record<string, number>> = { prime256v1: 256, secp384r1: 384, secp521r1: 521 };

interface Envelope {
  readonly signed: Buffer;
  readonly signature: Buffer;
}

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
  if (server === undefined || envelopeOf(server.raw) === undefined) {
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

async function hasSigned(issuer: X509Certificate, certificate: X509Certificate): Promise<boolean> {
  const envelope = envelopeOf(certificate.raw);
  const key = issuer.subject === certificate.issuer ? attempt(() => issuer.publicKey) : undefined;
  if (key === undefined || envelope === undefined) return false;
  if (attempt(() => certificate.verify(key))) return true;
  // That method lacks RSA-PSS, P-521, and a hash of another size than the curve.
  const results = [256, 384, 512].map((hashBits) => verifyWith(key, hashBits, envelope).catch(() => false));
  return (await Promise.all(results)).includes(true);
}

async function verifyWith(
  key: KeyObject,
  hashBits: number,
  { signed, signature }: Envelope,
): Promise<boolean> {
  const curveBits = CURVES[key.asymmetricKeyDetails?.namedCurve ?? ""];
  const hash = `SHA-${hashBits}`;
  const algorithm = curveBits === undefined
    ? { name: "RSA-PSS", hash, saltLength: hashBits / 8 }
    : { name: "ECDSA", hash, namedCurve: `P-${curveBits}` };
  const spki = new Uint8Array(key.export({ type: "spki", format: "der" }));
  const imported = await crypto.subtle.importKey("spki", spki, algorithm, false, ["verify"]);
  const plain = curveBits === undefined ? signature : fixedWidth(signature, Math.ceil(curveBits / 8));
  return await crypto.subtle.verify(algorithm, imported, new Uint8Array(plain), new Uint8Array(signed));
}

/** Converts an ECDSA signature from DER to the two padded numbers that Web Crypto takes. @throws if it is damaged. */
function fixedWidth(signature: Buffer, bytes: number): Buffer {
  const r = readValue(readValue(signature, SEQUENCE)!.content, INTEGER)!;
  const numbers = [r, readValue(r.rest, INTEGER)!];
  return Buffer.concat(
    numbers.map(({ content }) => Buffer.concat([Buffer.alloc(bytes), content]).subarray(-bytes)),
  );
}

/** Undefined unless the bytes are exactly the signed part, its algorithm and a signature, in strict DER (RFC 5280, 4.1). */
function envelopeOf(der: Buffer): Envelope | undefined {
  const whole = readValue(der, SEQUENCE);
  const body = whole && readValue(whole.content, SEQUENCE);
  const algorithm = body && readValue(body.rest, SEQUENCE);
  const bits = algorithm && readValue(algorithm.rest, BIT_STRING);
  if (whole?.rest.length !== 0 || bits?.rest.length !== 0 || bits.content[0] !== 0) return undefined;
  if (!body!.content.includes(algorithm!.content)) return undefined;
  return { signed: whole.content.subarray(0, -body!.rest.length), signature: bits.content.subarray(1) };
}

/** Splits off the first DER value. Undefined unless it has this tag, and its length is in the shortest form. */
function readValue(der: Buffer, tag: number): { content: Buffer; rest: Buffer } | undefined {
  const lengthBytes = Math.max(0, der[1]! - 0x80);
  const start = 2 + lengthBytes;
  if (der[0] !== tag || der[1] === 0x80 || lengthBytes > 2 || der.length < start) return undefined;
  const length = lengthBytes === 0 ? der[1]! : der.readUIntBE(2, lengthBytes);
  if (length < [0, 0x80, 0x100][lengthBytes]! || start + length > der.length) return undefined;
  return { content: der.subarray(start, start + length), rest: der.subarray(start + length) };
}
