/** What install.sh does before it installs. Each download fails, so nothing on this machine changes. */
import { runCommand } from "../lab/agents.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { installScript } from "../../scripts/build/install_script.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";

/** The script adds the system's folders to the path. So these functions hide its programs. */
const HIDE =
  `command() { case $2 in curl | wget) [ "$2" = "$CLIENT" ] ;; serf) echo "$PRESENT" ;; *) type "$2" ;; esac; }
id() { echo 0; }
systemctl() { :; }
dpkg-query() { :; }`;

interface Run {
  readonly url: string;
  readonly client?: string;
  readonly present?: string;
  readonly offered?: string;
}

/** @returns all that the script prints. */
async function install({ url, client = "curl", present = "1.0.0", offered = "2.0.0" }: Run): Promise<string> {
  const folder = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${folder}/serf`, `#!/bin/sh\necho ${present}\n`, { mode: 0o755 });
    await Deno.writeFile(`${folder}/install.sh`, await installScript(ROOT, offered, url));
    const env = { PATH: "/usr/bin:/bin", CLIENT: client, PRESENT: `${folder}/serf` };
    const script = `exec 2>&1\n${HIDE}\n. ./install.sh`;
    return (await runCommand("/bin/bash", ["-c", script], { cwd: folder, env, timeoutMs: 60_000 })).stdout;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

function serveNothing(): Deno.HttpServer<Deno.NetAddr> {
  return Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => new Response("", { status: 404 }),
  );
}

Deno.test("install.sh prints what it is downloading, and why a download failed", async () => {
  await using server = serveNothing();
  const address = `127.0.0.1:${server.addr.port}`;
  for (const client of ["curl", "wget"]) {
    const [first, last, ...rest] = (await install({ url: `http://user:hunter2@${address}`, client })).split(
      "\n",
    );
    equal(first, `serf: Downloading http://${address}/SHA256SUMS`);
    match(last!, /could not be downloaded\. .*404/);
    ok(!/hunter2|proxy/.test(last!), last);
    deepEqual(rest, [""]);
  }
});

Deno.test("install.sh gives up if the server does not answer, and mentions https_proxy", async () => {
  // The system accepts the connections, and nobody answers the TLS handshake.
  using silent = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const url = `https://127.0.0.1:${silent.addr.port}`;
  for (const output of await Promise.all(["curl", "wget"].map((client) => install({ url, client })))) {
    match(output, /could not be downloaded\. .*(?:timed out|timeout|SSL).*https_proxy.*'sudo -E sh'\n$/);
  }
});

Deno.test("install.sh downloads a version only if it is newer than the installed one", async () => {
  await using server = serveNothing();
  const installs = async (present: string, offered: string) => {
    const output = await install({ url: `http://127.0.0.1:${server.addr.port}`, present, offered });
    match(output, /could not be downloaded|is installed already/);
    return output.includes("could not be downloaded");
  };
  const versions = [
    "1.9.0",
    "1.10.0-beta11",
    "1.10.0-rc1",
    "1.10.0-rc2",
    "1.10.0-rc10",
    "1.10.0",
    "1.10.1",
    "2.0.0",
  ];
  for (const [index, higher] of versions.slice(1).entries()) {
    const lower = versions[index]!;
    deepEqual([await installs(lower, higher), await installs(higher, lower)], [true, false], higher);
  }
});
