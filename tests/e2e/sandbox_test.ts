/** Writes must not leave a sandbox through a link. The host is simulated, so a failure cannot damage this machine. */
import { equal, match } from "../support/assert.ts";
import { inFolder } from "../support/installation.ts";
import { MountNamespace } from "../support/namespaces.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const STUB = "/run/systemd/resolve/stub-resolv.conf";
const SERF = "/opt/serf";

/** The host has its own /etc, /run and /opt. `files` contain "host", and `links` maps each link to its target. */
function testHost(
  name: string,
  files: readonly string[],
  links: Record<string, string>,
  body: (run: (commands: string) => Promise<string>) => Promise<void>,
): void {
  const preparation = [
    ...["/etc", "/run", "/opt"].map((path) => `mount -t tmpfs tmpfs ${path}`),
    ...[SERF, ...files].map((file) => `mkdir -p $(dirname ${file}) && echo host >${file}`),
    ...Object.entries(links).map(([link, target]) => `ln -s ${target} ${link}`),
  ].join(" && ");
  Deno.test({
    name: `e2e: sandbox: ${name}`,
    ignore: !CAN_SANDBOX,
    fn: () =>
      inFolder(async (folder) => {
        await using host = await MountNamespace.create(preparation);
        const unshare = await host.executable(`${folder}/unshare`, "/usr/bin/unshare");
        await using sandbox = await Sandbox.create(SERF, unshare);
        await body(async (commands) => {
          const child = sandbox.run(commands);
          await child.ended();
          return child.stdout;
        });
        for (const file of [SERF, ...files]) equal(await Deno.readTextFile(host.path(file)), "host\n", file);
      }),
  });
}

testHost(
  "a write to a linked /etc/resolv.conf stays in the sandbox",
  [STUB],
  { "/etc/resolv.conf": `..${STUB}` },
  async (run) => {
    equal(await run("echo sandbox >>/etc/resolv.conf; cat /etc/resolv.conf"), "host\nsandbox\n");
  },
);

testHost(
  "/etc/hosts and /etc/machine-id are writable, wherever they link to",
  ["/opt/hosts"],
  { "/etc/hosts": "/opt/hosts", "/etc/machine-id": "/opt/missing/machine-id" },
  async (run) => {
    equal(await run("echo sandbox >>/etc/hosts; cat /etc/hosts"), "host\nsandbox\n");
    equal(await run("echo sandbox >>/etc/machine-id; cat /etc/machine-id"), "sandbox\n");
  },
);

testHost(
  "a linked /etc/serf is replaced",
  ["/opt/config/serf.json"],
  { "/etc/serf": "/opt/config" },
  async (run) => equal(await run("cat /etc/serf/serf.json"), "{}\n"),
);

testHost(
  "other links lead to private or read-only files",
  ["/run/state", "/opt/settings"],
  { "/etc/state": "/run/state", "/etc/settings": "/opt/settings" },
  async (run) => {
    equal(await run("echo sandbox >/etc/state; cat /etc/state"), "sandbox\n");
    for (const link of ["/etc/settings", "/usr/local/bin/serf", "dist/serf"]) {
      match(await run(`echo sandbox >${link}`), /Read-only file system/);
    }
    // These are the real directories, so the test only asks for permission.
    equal(await run("find packaging/ /usr/lib /var -maxdepth 0 -writable"), "");
  },
);
