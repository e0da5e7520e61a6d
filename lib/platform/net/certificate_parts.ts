/** Splits a certificate into the parts that `X509Certificate` hides, or can't decode (RFC 5280, 4.1). */
import type { Buffer } from "node:buffer";

const SEQUENCE = 0x30;
const BIT_STRING = 0x03;
const VERSION = 0xa0;

export interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
  /** The content with its tag and length. */
  readonly whole: Buffer;
}

export interface CertificateParts {
  readonly signed: Buffer;
  readonly signature: Buffer;
  readonly issuer: Buffer;
  readonly subject: Buffer;
  /** The SubjectPublicKeyInfo. */
  readonly key: DerValue;
}

/** Undefined unless the bytes are exactly the signed part, its algorithm and a signature, in strict DER. */
export function partsOf(der: Buffer): CertificateParts | undefined {
  const outer = valuesIn(der);
  const inner = outer.length === 1 && outer[0]!.tag === SEQUENCE ? valuesIn(outer[0]!.content) : [];
  const [body, algorithm, bits] = inner;
  if (inner.length !== 3 || bits!.tag !== BIT_STRING || bits!.content[0] !== 0) return undefined;
  const [, signedAlgorithm, issuer, , subject, key] = valuesIn(body!.content).filter(({ tag }) =>
    tag !== VERSION
  );
  if (key === undefined || !signedAlgorithm!.whole.equals(algorithm!.whole)) return undefined;
  const signature = bits!.content.subarray(1);
  return { signed: body!.whole, signature, issuer: issuer!.whole, subject: subject!.whole, key };
}

/** Returns no values unless the bytes are a series of values, each with its length in the shortest form. */
export function valuesIn(der: Buffer): DerValue[] {
  const values: DerValue[] = [];
  for (let rest = der; rest.length > 0; rest = rest.subarray(values.at(-1)!.whole.length)) {
    const first = rest[1] ?? 0x80;
    const lengthBytes = Math.max(0, first - 0x80);
    const start = 2 + lengthBytes;
    if (first === 0x80 || lengthBytes > 2 || rest.length < start) return [];
    const length = lengthBytes === 0 ? first : rest.readUIntBE(2, lengthBytes);
    if (length < [0, 0x80, 0x100][lengthBytes]! || start + length > rest.length) return [];
    const whole = rest.subarray(0, start + length);
    values.push({ tag: whole[0]!, content: whole.subarray(start), whole });
  }
  return values;
}
