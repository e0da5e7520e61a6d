/** How `serf validate` and `serf handlers test` treat the `signers` key. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import { equal, match } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

const SIGNED = { command: "deploy", events: ["user:shop"], files: true, signers: "/signers" };
const KEY = "ssh-ed25519 AAAAC3Nz";

async function run(handlers, { signers = `ci ${KEY}`, os = "linux", args = ["validate", "/a.json"] } = {}) {
  const config = JSON.stringify({ snapshot_path: "/s", event_handlers: handlers });
  const platform = new FakePlatform({ files: { "/a.json": config, "/signers": signers } });
  platform.runtime = { ...platform.runtime, os };
  return `${await runCli(args, platform)} ${platform.output}`;
}

Deno.test("validate refuses signers where it could not protect the handler", async () => {
  equal(await run([SIGNED]), "0 The configuration is valid.\n");
  match(await run([{ ...SIGNED, files: false }]), /^1 .*'signers' needs 'files'/);
  match(await run([{ ...SIGNED, only_if: "true" }]), /^1 .*'signers' cannot be used with 'only_if'/);
  for (const signers of ["", " ", false, ["/signers"]]) {
    match(await run([{ ...SIGNED, signers }]), /^1 .*signers/);
  }
  match(await run([SIGNED], { os: "windows" }), /^1 .*'signers' is not supported on Windows/);
});

Deno.test("validate warns about a handler that takes unsigned files beside a signed one", async () => {
  const open = { command: "install", events: ["user:cert"], files: true };
  for (const handlers of [[SIGNED, open], [open, SIGNED]]) {
    match(
      await run(handlers),
      /^0 .*warning: .*'user:cert' accepts unsigned files.*\nThe configuration is valid/,
    );
  }
  equal(await run([open]), "0 The configuration is valid.\n");
});

Deno.test("validate warns about a missing or malformed signers file", async () => {
  match(await run([{ ...SIGNED, signers: "/none" }]), /^0 .*warning: .*open \/none: no such file/);
  match(await run([SIGNED], { signers: "# nobody\n" }), /^0 .*warning: .*lists no key/);
  match(
    await run([SIGNED], { signers: `ci ${KEY}\n${KEY} me@laptop` }),
    /^0 .*warning: .*line 2 of the signers file/,
  );
});

Deno.test("serf handlers test does not run a handler that requires signatures", async () => {
  const args = ["handlers", "test", "-run", "-config-file=/a.json", "user:shop"];
  match(await run([SIGNED], { args }), /^1 [^]*==> Not running deploy: the test event is not signed.*\n$/);
});

Deno.test("validate names the mistake in a line that ssh-keygen would skip", async () => {
  const cases = [
    ["Anna Smith", "a space in the name"],
    ['Anna Smith namespaces="shop@serf"', "a space in the name"],
    ["anna, bob", "a space after a comma"],
    ["ci namespaces=shop@serf", 'namespaces="VALUE"'],
    ["ci cert-authority,valid-before='20300101'", 'valid-before="VALUE"'],
    ['ci cert-authority namespaces="shop@serf"', "a space between its options"],
    ['ci namespace="shop@serf"', "an unknown option"],
  ];
  for (const [start, cause] of cases) {
    match(
      await run([SIGNED], { signers: `${start} ${KEY}` }),
      new RegExp(`^0 .*warning: .*line 1 .*${cause}`),
    );
  }
  for (const start of ['"Anna Smith"', "anna,bob", '*@corp\tCERT-AUTHORITY,namespaces="a@serf,b c@serf"']) {
    equal(await run([SIGNED], { signers: `${start} ${KEY} my laptop` }), "0 The configuration is valid.\n");
  }
});
