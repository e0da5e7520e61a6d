/**
 * Checks a certificate's signature for tls_chain.ts. No one API of Deno 2.9 supports all that its TLS client does:
 * `X509Certificate.verify` lacks RSA-PSS, P-521, and a hash of another size than the curve, and Web Crypto lacks RSA
 * keys of more than 4096 bits.
 */
import { Buffer } from "node:buffer";
import type { X509Certificate } from "node:crypto";
import { attempt } from "../../base/attempt.ts";
import { type CertificateParts, type DerValue, partsOf, valuesIn } from "./certificate_parts.ts";

const HASH_BITS = [256, 384, 512] as const;
type HashBits = typeof HASH_BITS[number];
/** Maps OpenSSL's name for a curve to its size in bits. */
const CURVES: Readonly<Record<string, number>> = { prime256v1: 256, secp384r1: 384, secp521r1: 521 };
/** The limits of Deno's TLS client, plus a leading zero. They also bound the time for one signature. */
const MODULUS_BYTES_MAX = 1_025;
const EXPONENT_BYTES_MAX = 5;

export async function hasSigned(issuer: X509Certificate, certificate: X509Certificate): Promise<boolean> {
  const [authority, parts] = [partsOf(issuer.raw), partsOf(certificate.raw)];
  if (authority === undefined || !parts?.issuer.equals(authority.subject)) return false;
  if (attempt(() => certificate.verify(issuer.publicKey))) return true;
  const curveBits = CURVES[attempt(() => issuer.publicKey.asymmetricKeyDetails?.namedCurve) ?? ""];
  const results = HASH_BITS.map((hashBits) =>
    curveBits === undefined
      ? verifyRsa(authority.key, hashBits, parts)
      : verifyEcdsa(authority.key, curveBits, hashBits, parts)
  );
  return (await Promise.all(results.map((result) => result.catch(() => false)))).includes(true);
}

async function verifyEcdsa(
  key: DerValue,
  curveBits: number,
  hashBits: HashBits,
  { signed, signature }: CertificateParts,
): Promise<boolean> {
  const algorithm = { name: "ECDSA", hash: `SHA-${hashBits}`, namedCurve: `P-${curveBits}` };
  const imported = await crypto.subtle.importKey("spki", new Uint8Array(key.whole), algorithm, false, [
    "verify",
  ]);
  // Web Crypto takes the two numbers at a fixed width.
  const width = Math.ceil(curveBits / 8);
  const numbers = pairIn(signature).map((number) =>
    Buffer.concat([Buffer.alloc(width), number]).subarray(-width)
  );
  return await crypto.subtle.verify(
    algorithm,
    imported,
    new Uint8Array(Buffer.concat(numbers)),
    new Uint8Array(signed),
  );
}

async function verifyRsa(
  key: DerValue,
  hashBits: HashBits,
  { signed, signature }: CertificateParts,
): Promise<boolean> {
  const [modulus, exponent] = pairIn(valuesIn(key.content)[1]!.content.subarray(1));
  if (modulus.length > MODULUS_BYTES_MAX || exponent.length > EXPONENT_BYTES_MAX) return false;
  const rsa = await import("npm:micro-rsa-dsa-dh@0.4.1/rsa.js");
  const hash = (await import("npm:@noble/hashes@2.5.1/sha2.js"))[`sha${hashBits}`];
  const publicKey = { n: BigInt(`0x${modulus.toString("hex")}`), e: BigInt(`0x${exponent.toString("hex")}`) };
  const schemes = [rsa[`PKCS1_SHA${hashBits}`], rsa.PSS(hash, rsa.mgf1(hash), hashBits / 8)];
  return schemes.some((scheme) => attempt(() => scheme.verify(publicKey, signed, signature)));
}

/** The two numbers of an ECDSA signature or an RSA key. @throws {TypeError} if the bytes are damaged. */
function pairIn(der: Buffer): [Buffer, Buffer] {
  const [first, second] = valuesIn(valuesIn(der)[0]!.content);
  return [first!.content, second!.content];
}
