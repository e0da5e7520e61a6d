import {
  parseManifest,
  requireSameHashes,
  SIGNATURE_BYTES_MAX,
  splitSignatureFile,
} from "../../../../lib/handlers/signatures/signature_file.ts";
import { SignatureError } from "../../../../lib/handlers/signatures/signature_error.ts";
import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";

const SIGNATURE = "-----BEGIN SSH SIGNATURE-----\nU1NIU0lH\n-----END SSH SIGNATURE-----\n";
const [A, B] = ["a".repeat(64), "b".repeat(64)];
const encode = (text) => new TextEncoder().encode(text);
const isSafeError = (error) => error instanceof SignatureError && !/[0-9a-f]{64}|\n/i.test(error.message);

const HASH = fc.stringMatching(/^[0-9a-f]{64}$/);
const NAME = fc.oneof(fc.stringMatching(/^\.?\w[\w.+@%~-]{0,12}$/), fc.constant("__proto__"));
const LINE = fc.record({
  name: NAME,
  hash: HASH,
  mode: fc.constantFrom(" ", "*"),
  prefix: fc.constantFrom("", "./", "/srv/my build/", "../\u00e9/"),
  end: fc.constantFrom("\n", "\r\n", "\n\n"),
});
const LINES = fc.tuple(LINE, fc.uniqueArray(LINE, { selector: ({ name }) => name, minLength: 1 }))
  .map(([payload, files]) => [...files, { ...payload, name: "-", prefix: "" }]);

function signedHashes(lines) {
  const text = lines.map(({ hash, mode, prefix, name, end }) => `${hash} ${mode}${prefix}${name}${end}`);
  return parseManifest(splitSignatureFile(encode(text.sort().join("") + SIGNATURE)).manifest);
}

Deno.test("serf.sig: a manifest in any notation matches its files, but not if one is changed, added, removed or renamed", async () => {
  await fc.assert(fc.property(LINES, fc.nat(), NAME, HASH, (lines, index, otherName, otherHash) => {
    const signed = signedHashes(lines);
    const original = () => new Map(lines.map(({ name, hash }) => [name, hash]));
    const { name, hash } = lines[index % lines.length];
    fc.pre(!signed.has(otherName) && otherHash !== hash);
    requireSameHashes(signed, original());
    const changes = [
      (files) => files.set(name, otherHash),
      (files) => files.delete(name),
      (files) => files.set(otherName, hash),
      (files) => files.set(otherName, hash).delete(name),
    ];
    for (const change of changes) {
      const received = original();
      change(received);
      throws(() => requireSameHashes(signed, received), isSafeError);
    }
  }));
});

Deno.test("serf.sig: the manifest is exactly the bytes before the signature", async () => {
  await fc.assert(fc.property(fc.uint8Array(), (bytes) => {
    const manifest = Uint8Array.of(...bytes, 10);
    deepEqual(splitSignatureFile(Uint8Array.of(...manifest, ...encode(SIGNATURE))), {
      manifest,
      signature: SIGNATURE,
    });
  }));
});

Deno.test("serf.sig: a malformed file is refused in one line without a hash", () => {
  const cases = [
    ["", /is not signed/],
    [`${A}  -\n`, /is not signed/],
    [SIGNATURE, /must contain the output of sha256sum/],
    [`${A}  -\n${SIGNATURE}${B}  extra\n`, /nothing else/],
    [`${A}  -\n${SIGNATURE}${SIGNATURE}`, /one signature/],
    [`${A}  -\n${SIGNATURE.slice(0, -10)}`, /one signature/],
    [`${A}  -\nSHA256 (app) = ${B}\n${SIGNATURE}`, /line 2 of serf\.sig/],
    [`${A}  a/.env\n${B}  b/.env\n${SIGNATURE}`, /two different lines for \.env/],
    [`${A}  -\n${B}  -\n${SIGNATURE}`, /two different lines for the payload/],
    [`${A}  app\n${SIGNATURE}`, /no line for the payload/],
    [`${A}  -\n${B}  serf.sig\n${SIGNATURE}`, /lists itself/],
    [`${A}  -\n${A}  app${B}  .env\n${SIGNATURE}`, /was not sent/],
  ];
  for (const [text, message] of cases) {
    throws(
      () => requireSameHashes(parseManifest(splitSignatureFile(encode(text)).manifest), new Map([["-", A]])),
      (error) => isSafeError(error) && message.test(error.message),
      text,
    );
  }
});

Deno.test("serf.sig: the size limit is exact", () => {
  ok(splitSignatureFile(encode(SIGNATURE.padStart(SIGNATURE_BYTES_MAX, "\n"))));
  throws(
    () => splitSignatureFile(encode(SIGNATURE.padStart(SIGNATURE_BYTES_MAX + 1, "\n"))),
    /larger than 32 KiB/,
  );
});

Deno.test("serf.sig: escaped paths, uppercase hashes and repeated lines are accepted", () => {
  equal(parseManifest(encode(`\\${A.toUpperCase()}  a\\\\b/app\n${A} *app\n`)).get("app"), A);
});
