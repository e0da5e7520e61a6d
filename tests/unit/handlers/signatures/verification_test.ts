/** Tests the comparison of files with their manifest. The fake `ssh-keygen` accepts any signature. */
import { createHash } from "node:crypto";
import { verifyVersion } from "../../../../lib/handlers/signatures/verification.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { equal, rejects } from "../../../support/assert.ts";

const KEY = "AAAAC3Nz";
const KIB = 1024;

const sum = (data) => createHash("sha256").update(data).digest("hex");

/** Verifies a version whose only file, `app`, was signed with one content and received with another. */
function verify(signed, received) {
  const signature = `${sum("v1\n")}  -\n${sum(signed)}  app\n` +
    `-----BEGIN SSH SIGNATURE-----\n${KEY}\n-----END SSH SIGNATURE-----\n`;
  const contents = new Map([["/app", received], ["/serf.sig", new TextEncoder().encode(signature)]]);
  const platform = {
    clock: new SimClock(),
    runScript: () => Promise.resolve({}),
    openInput: (path) => readerOf(contents.get(path)),
    files: {
      absolutePath: (path) => path,
      readText: () => `ci ssh-ed25519 ${KEY}\n`,
      listDirectory: () => Array.from(contents.keys(), (path) => ({ name: path.slice(1) })),
      writeText: () => {},
      remove: (path) => contents.delete(path),
    },
  };
  const version = { name: "shop", input: new TextEncoder().encode("v1\n"), directory: "" };
  return verifyVersion(version, "/signers", platform, new AbortController().signal);
}

function readerOf(rest) {
  return {
    read(buffer) {
      const chunk = rest.subarray(0, buffer.length);
      buffer.set(chunk);
      rest = rest.subarray(chunk.length);
      return Promise.resolve(chunk.length);
    },
    close() {},
  };
}

const fileOf = (length) => new Uint8Array(length).map((_, index) => index % 251);

Deno.test("verifyVersion accepts an unchanged file of any size", async () => {
  for (const length of [0, 1, 256 * KIB, 256 * KIB + 1, 600 * KIB]) {
    equal(await verify(fileOf(length), fileOf(length)), "ci", `${length} bytes`);
  }
});

Deno.test("verifyVersion refuses a large file with one changed byte, wherever it is", async () => {
  const signed = fileOf(600 * KIB);
  for (const index of [0, 256 * KIB - 1, 256 * KIB, -1]) {
    await rejects(verify(signed, signed.with(index, 255)), /app differs/);
  }
});

Deno.test("verifyVersion refuses a file that was extended or truncated at the end of a chunk", async () => {
  const [short, long] = [fileOf(256 * KIB), fileOf(256 * KIB + 1)];
  await rejects(verify(short, long), /app differs/);
  await rejects(verify(long, short), /app differs/);
});
