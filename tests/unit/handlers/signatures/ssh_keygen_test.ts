/** How each answer of `ssh-keygen` is judged. tests/e2e/signatures_test.ts uses the real program. */
import { readSignersFile } from "../../../../lib/handlers/signatures/signers_file.ts";
import { findSigner } from "../../../../lib/handlers/signatures/ssh_keygen.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { deepEqual, equal, match, rejects } from "../../../support/assert.ts";

const KEY = "AAAAC3Nz";
const FAILS = { failure: "exit status 255" };
const encode = (text) => new TextEncoder().encode(text);

/** @param answers a function for each operation of `ssh-keygen -Y` that does not simply succeed. */
function signerOf(
  answers,
  { signers = `anna,bob ssh-ed25519 ${KEY}`, signature = KEY, manifest = "a\n" } = {},
) {
  const clock = new SimClock();
  const runScript = (script, options) => {
    const { failure, output = "" } = answers[script.split(" ")[3]]?.({ ...options, clock }) ?? {};
    options.onOutput(encode(output));
    return Promise.resolve({ failure });
  };
  return findSigner({
    platform: { clock, runScript },
    manifest: encode(manifest),
    signature,
    signaturePath: "/serf.sig",
    namespace: "shop@serf",
    signers: readSignersFile("/signers", { readText: () => signers }),
    signal: new AbortController().signal,
  });
}

Deno.test("findSigner accepts only a principal that ssh-keygen verifies", async () => {
  const only = (name) => ({ env }) => env.PRINCIPAL === name ? {} : FAILS;
  equal(await signerOf({ verify: only("bob"), "find-principals": () => FAILS }), "bob");
  equal(await signerOf({ verify: only("ci"), "find-principals": () => ({ output: "ci\n" }) }), "ci");
  const refusals = [
    { verify: () => FAILS, "find-principals": () => ({ output: "anna\n" }) },
    { verify: only("ci"), "find-principals": () => ({ ...FAILS, output: "ci\n" }) },
  ];
  for (const answers of refusals) {
    await rejects(signerOf(answers), /does not allow this key to sign for shop@serf/);
  }
});

Deno.test("findSigner refuses a signature that contains no listed key", async () => {
  for (const signature of ["AAAAB3Nz", `${KEY}=A`]) {
    await rejects(signerOf({}, { signature }), /not in \/signers\. Sign it with a listed key/);
  }
  const signers = `anna ssh-ed25519 AAAAB3Nz\nssh-ed25519 ${KEY}`;
  await rejects(signerOf({}, { signers }), /not in \/signers, and line 2 .* is malformed/);
});

Deno.test("findSigner refuses a signature if ssh-keygen is too old, crashes or times out", async () => {
  const cases = [
    [() => ({ ...FAILS, output: "unknown option -- Y\n" }), /version 8\.2 or later/],
    [() => ({ failure: "signal: killed" }), /could not check serf\.sig: signal: killed/],
    [() => ({ ...FAILS, output: "No user exists for uid 7\n" }), /could not check serf\.sig: No user exists/],
  ];
  for (const [answer, error] of cases) await rejects(signerOf({ "check-novalidate": answer }), error);
  await rejects(signerOf({ verify: ({ clock }) => void clock.runFor(60_001) }), /ssh-keygen timed out/);
});

Deno.test("findSigner rejects a manifest that was converted to CRLF, and says so", async () => {
  const answers = { "check-novalidate": ({ input }) => input.includes(0x0d) ? FAILS : {} };
  await rejects(signerOf(answers, { manifest: "a\r\n" }), /converted to CRLF/);
});

Deno.test("A signers file may have indentation, comments and CRLF line endings, and a line without a key is skipped", () => {
  const text = `  # old ssh-ed25519 ${KEY}\r\n\r\n  "anna b,bob" ssh-ed25519 ${KEY}\r\ncarl\r\n`;
  const { entries, warning } = readSignersFile("/signers", { readText: () => text });
  deepEqual(entries.map(({ principals }) => principals), [["anna b", "bob"]]);
  match(warning, /^line 4 /);
});
