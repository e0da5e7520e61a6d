/** Agents in virtual time try their next start. */
import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import { readSettings } from "../../../../lib/agent/config/config_validate.ts";
import { tryNextStart } from "../../../../lib/daemon/validate/next_start.ts";
import { waitForDisks } from "../../../../lib/daemon/validate/disk_wait.ts";
import { findRunningWarnings } from "../../../../lib/daemon/validate/running_warnings.ts";
import type { KeyResult } from "../../../../lib/serf/keys/key_manager.ts";
import { ended, Host } from "../../checks/host.ts";
import { pass } from "../../../support/fakes/platform.ts";

const KEY = btoa("the old test key");
const NEW_KEY = btoa("the new test key");
const FILE = "/etc/a.json";

function edit(host: Host, changes: object | string): void {
  const options = { node_name: "a", bind: "10.1.0.1", encrypt_key: KEY };
  host.files.set(FILE, typeof changes === "string" ? changes : JSON.stringify({ ...options, ...changes }));
}

/** Starts `a` from a file, and `b`, which joins it. */
async function startPair(): Promise<[Host, Host]> {
  const a = new Host();
  const b = new Host({ network: a.network });
  edit(a, {});
  const commandLine = { configPaths: [FILE] };
  const agent = await a.start(commandLine);
  const settings = readSettings(commandLine, a, () => {});
  agent.inquiries.tryStart = () => tryNextStart({ agent, commandLine, platform: a, settings }, settings);
  await b.start({ nodeName: "b", bind: "10.1.0.2", encryptKey: KEY });
  await ended(a, b.agent.join(["10.1.0.1"], false));
  return [a, b];
}

function changeKeys(host: Host, step: "install" | "use" | "remove", key: string): Promise<KeyResult> {
  return ended(host, new Promise((resolve) => host.agent.keys[step](key, resolve)));
}

Deno.test("startFault() checks the config files as they are now, and never quotes their values", async () => {
  const [a] = await startPair();
  const cases: [object | string, RegExp][] = [
    ['{\n"rpc_auth": hunter2}', /^\/etc\/a.json:2 is not valid$/],
    [{ hunter2: true }, /^\/etc\/a.json:1 is not valid$/],
    [{ event_handlers: ["nothing=go hunter2"] }, /^event_handlers in \/etc\/a.json:1 is not valid$/],
    [{ rpc_auth_file: "/none" }, /^rpc_auth_file in \S+ cannot be used: no such file or directory$/],
    [{ rpc_auth_file: "hunter2" }, /^rpc_auth_file in \S+ is not valid$/],
    [{ encrypt_key: NEW_KEY }, /key/],
    [{ encrypt_key: "" }, /key/],
    [{ encrypt_verify_outgoing: false }, /encryption options/],
    [{ encrypt_verify_incoming: false }, /^$/],
    [{ label: "x" }, /label/],
    [{ node_name: "b" }, /node_name/],
    [{ allowed_networks: ["10.2.0.0/16"] }, /allowed_networks/],
    [{ allowed_networks: ["10.1.0.0/16"] }, /^$/],
    [{ advertise: "127.0.0.1" }, /^advertise is a loopback/],
    [{ bind: "10.1.0.9" }, /^bind is not/],
    [{ rpc_addr: "10.1.0.9:7373" }, /^rpc_addr is not/],
    [{ dns_addr: "127.0.0.1:8600", rpc_addr: "unix:/run/a" }, /^$/],
    [{ start_join: ["10.1.0.9"] }, /start_join/],
    [{ start_join: ["10.1.0.9", "10.1.0.2"] }, /^$/],
    [{}, /^$/],
  ];
  for (const [changes, fault] of cases) {
    edit(a, changes);
    match(await ended(a, a.agent.startFault()), fault);
  }
  a.files.pipes.add(FILE);
  equal(await ended(a, a.agent.startFault()), "");
  deepEqual([a.files.writes, a.runs], [[], []]);
});

Deno.test("the doctor reports another member's invalid config file, pending edit and readable key", async () => {
  const [a, b] = await startPair();
  const codesAfter = async (changes: object) => {
    edit(a, changes);
    const { findings, remarks = [] } = await ended(b, b.agent.diagnose(false));
    return [...findings, ...remarks].map(({ code, members }) => `${code} ${members}`);
  };
  deepEqual(await codesAfter({ profile: "x" }), ["start-would-fail a", "key-readable a,b"]);
  for (const changes of [{ profile: "wan" }, { tags: { x: "1" } }, { rpc_auth: "x" }]) {
    deepEqual(await codesAfter(changes), ["edit-pending a", "key-readable a,b"]);
  }
  b.agent.config.access.replace(readSettings({ rpcAuth: "x" }, b, () => {}).access);
  deepEqual(await codesAfter({}), ["key-readable a"]);
});

Deno.test("an agent checks its next start about once a second, however often other members ask", async () => {
  const [a] = await startPair();
  let trials = 0;
  a.agent.inquiries.tryStart = () => {
    trials++;
    return Promise.resolve(undefined);
  };
  for (let i = 0; i < 100; i++) {
    a.agent.reporter.answer(["b"]);
    await a.after(50);
  }
  ok(trials >= 4 && trials <= 6, `${trials}`);
});

Deno.test("a key change names each member whose configuration lacks the primary key", async () => {
  const [a, b] = await startPair();
  const namedBy = async (step: "install" | "use" | "remove", key: string) => {
    const { error, messages } = await changeKeys(b, step, key);
    equal(error, "");
    return [...messages.keys()].sort();
  };
  deepEqual(await namedBy("install", NEW_KEY), []);
  deepEqual(await namedBy("use", NEW_KEY), ["a", "b"]);
  deepEqual(await namedBy("remove", KEY), ["a", "b"]);
  edit(a, { encrypt_key: NEW_KEY });
  deepEqual(await namedBy("remove", KEY), ["b"]);
});

Deno.test("startFault() reports a start_join host that has been down for over ten minutes, and a token_dir that others can write to", async () => {
  const [a, b] = await startPair();
  edit(a, { start_join: ["10.1.0.2"] });
  b.agent.shutdown();
  await pass(a, 60_000);
  equal(await ended(a, a.agent.startFault()), "");
  await pass(a, 600_000);
  match(await ended(a, a.agent.startFault()), /start_join/);
  edit(a, { token_dir: "/etc" });
  a.files.ownDirectory = () => Promise.reject(new Error("mkdir /etc: another user can write"));
  match(await ended(a, a.agent.startFault()), /another user can write/);
});

Deno.test("the doctor's trials don't touch a file on the main thread while its disk is stalled", async () => {
  const check = { tags: { web: "443" }, http: "https://127.0.0.1/", TLS_CA_FILE: "/nfs/file" };
  const handler = { command: "go", events: ["user:deploy"], files: true, signers: "/nfs/file" };
  const cases: [object, string][] = [
    [{ rpc_auth_file: "/nfs/file" }, "token"],
    [{ encrypt_key: "", encrypt_key_file: "/nfs/file" }, KEY],
    [{ checks: [check] }, "-----BEGIN CERTIFICATE-----"],
    [{ snapshot_path: "/snapshot", event_handlers: [handler] }, "ci ssh-ed25519 AAAA"],
    [{ token_dir: "/nfs/file" }, ""],
  ];
  for (const [options, text] of cases) {
    for (const trial of [tryNextStart, findRunningWarnings]) {
      const [a] = await startPair();
      edit(a, options);
      a.files.set("/nfs/file", text);
      const commandLine = { configPaths: [FILE] };
      const settings = readSettings(commandLine, a, () => {});
      const disk = Promise.withResolvers<void>();
      const touched: string[] = [];
      a.files.checkLinks = (path) => path.startsWith("/nfs/") ? disk.promise : Promise.resolve();
      for (const method of ["stat", "readText"] as const) {
        const original = a.files[method].bind(a.files);
        a.files[method] = (path) => (touched.push(path), original(path));
      }
      const result = trial({ agent: a.agent, commandLine, platform: a, settings }, settings);
      await pass(a, 1_000);
      deepEqual(touched.filter((path) => path.startsWith("/nfs/")), [], JSON.stringify(options));
      disk.resolve();
      await ended(a, result);
      ok(touched.includes(FILE));
    }
  }
});

Deno.test("the wait for a slow disk accesses all files at once, so that their delays don't add up", () => {
  const a = new Host();
  const configPaths = ["/nfs/a.json", "/nfs/b.json", "/nfs/c.json"];
  for (const path of configPaths) a.files.set(path, "{}");
  const begun: string[] = [];
  a.files.checkLinks = (path) => new Promise(() => begun.push(path));
  void waitForDisks(readSettings({ configPaths }, a, () => {}), a.files);
  deepEqual(begun, configPaths);
});
