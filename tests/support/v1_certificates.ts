/** Makes X.509 v1 certificates. OpenSSL's options for them differ between versions, so this edits a v3 certificate. */
import { Buffer } from "node:buffer";
import { sign } from "node:crypto";
import type { Certificate } from "./certificates.ts";

const SEQUENCE = 0x30;
const BIT_STRING = 0x03;
/** The tags of a certificate's version and extensions, which v1 doesn't have (RFC 5280, 4.1). */
const V3_FIELDS = [0xa0, 0xa3];

/** Removes the v3 fields, and signs the certificate again. @param issuer the authority that signed the original. */
export function asVersion1(certificate: Certificate, issuer: Certificate): Certificate {
  const [body, algorithm] = itemsOf(derOf(certificate));
  const signed = encode(SEQUENCE, ...itemsOf(body).filter(([tag]) => !V3_FIELDS.includes(tag)));
  const signature = encode(BIT_STRING, Buffer.of(0), sign("sha256", signed, issuer.key));
  const pem = pemOf(encode(SEQUENCE, signed, algorithm, signature));
  Deno.writeTextFileSync(certificate.path, pem);
  return { ...certificate, pem };
}

/** Damages the unsigned part, which a lenient parser overlooks. The file is left as it is. */
export function withTrailingByte(certificate: Certificate): Certificate {
  return { ...certificate, pem: pemOf(Buffer.concat([derOf(certificate), Buffer.of(0)])) };
}

function derOf({ pem }: Certificate): Buffer {
  return Buffer.from(pem.replace(/-----.*/g, ""), "base64");
}

function pemOf(der: Buffer): string {
  const lines = der.toString("base64").replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
}

/** Where the content of the first DER value starts and ends. */
function boundsOf(der: Buffer): { start: number; end: number } {
  const lengthBytes = der[1] < 0x80 ? 0 : der[1] - 0x80;
  const start = 2 + lengthBytes;
  return { start, end: start + (lengthBytes === 0 ? der[1] : der.readUIntBE(2, lengthBytes)) };
}

function itemsOf(sequence: Buffer): Buffer[] {
  const items = [];
  for (let rest = sequence.subarray(boundsOf(sequence).start); rest.length > 0;) {
    const { end } = boundsOf(rest);
    items.push(rest.subarray(0, end));
    rest = rest.subarray(end);
  }
  return items;
}

function encode(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 0x80
    ? [length]
    : length < 0x100
    ? [0x81, length]
    : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...size), content]);
}
