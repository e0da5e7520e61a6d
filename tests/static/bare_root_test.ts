/** The static executable on hosts that have no glibc, or that have an unusual one. */
import { ROOT } from "../../scripts/support/root.ts";
import { commandAt, runCommand, withAgents } from "../lab/agents.ts";
import { isStatic, STATIC } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { needing, program } from "../support/capabilities.ts";
import { shell } from "../support/installation.ts";
import { RunningChild } from "../support/running_child.ts";
import { type BareRoot, expectWorkingAgent, STATIC_BUILD, testRoot } from "./bare_root.ts";

const PEER = "127.17.1.1";
const NAME_SERVER = "127.17.1.53";
const ZONE = {
  "peer.test A": [PEER],
  "_serf._tcp.peers.test SRV": [{ target: "peer.test", port: 7946 }],
};

/** Starts a name server, a peer, and an agent in the root. `joins` tells whether that agent can join an address. */
async function withNameServer(
  root: BareRoot,
  run: (joins: (address: string) => Promise<boolean>, pid: number) => Promise<void>,
): Promise<void> {
  const zone = `${root.folder}/zone.json`;
  await Deno.writeTextFile(zone, JSON.stringify(ZONE));
  await root.addSerf();
  const args = ["run", "-A", "tests/support/dns_server.ts", NAME_SERVER, zone];
  const server = new RunningChild(Deno.execPath(), args, ROOT);
  try {
    ok(await server.until("ready."), server.stderr);
    await withAgents(async (start) => {
      await start({ binary: STATIC!, name: "peer", host: PEER });
      const agent = await start({ binary: root.serf, name: "bare", host: "127.17.1.2" });
      const join = (address: string) => runCommand(root.serf, ["join", `-rpc-addr=${agent.rpc}`, address]);
      await run(async (address) => (await join(address)).code === 0, agent.pid);
      match(await commandAt(root.serf, agent, "members"), /^peer .* alive/m);
    });
  } finally {
    await server.kill();
  }
}

testRoot(
  "without glibc, a static agent joins HashiCorp's agent, runs a handler, and leaves",
  async (root) => {
    await root.addSerf();
    await root.addBusyBox();
    await expectWorkingAgent(root);
  },
);

testRoot(
  "in a root without /dev, a static agent notices an edited resolv.conf, and joins by SRV",
  async (root) => {
    await root.write("/etc/resolv.conf", "nameserver 127.17.1.9\n");
    await withNameServer(root, async (joins) => {
      equal(await joins("peer.test"), false);
      await root.write("/etc/resolv.conf", `nameserver ${NAME_SERVER}\n`);
      equal(await joins("peer.test"), true);
      equal(await joins("_serf._tcp.peers.test"), true);
    });
  },
);

testRoot("a static agent ignores nsswitch.conf, and loads none of the host's libraries", async (root) => {
  await shell(
    root.path,
    "cp --parents -L /lib/*-linux-gnu/libnss_compat.so.2 $(ldd /bin/sh | grep -o '/[^ ]*') .",
  );
  await root.write("/etc/resolv.conf", `nameserver ${NAME_SERVER}\n`);
  await root.write("/etc/hosts", `${PEER} listed\n`);
  await root.write("/etc/nsswitch.conf", "hosts: compat\n");
  await withNameServer(root, async (joins, pid) => {
    equal(await joins("listed"), true);
    // glibc normally reloads this file when it changes.
    await root.write("/etc/nsswitch.conf", "hosts: compat compat\npasswd: compat\n");
    equal(await joins("peer.test"), true);
    const files = (await Deno.readTextFile(`/proc/${pid}/maps`)).match(/\/.*/g);
    deepEqual([...new Set(files)], [`${root.path}/usr/bin/serf`]);
  });
});

testRoot("a static agent can call its own C library, so it raises its open file limit", async (root) => {
  await root.addSerf();
  const binary = `${root.folder}/limited`;
  await Deno.writeTextFile(binary, `#!/bin/sh\nexec prlimit --nofile=200:900 ${root.serf} "$@"`, {
    mode: 0o755,
  });
  await withAgents(async (start) => {
    const { pid } = await start({ binary, name: "bare", host: "127.17.2.1" });
    match(await Deno.readTextFile(`/proc/${pid}/limits`), /Max open files +900 +900/);
  });
});

Deno.test(needing([STATIC_BUILD], "the static executable starts with the mark that install.sh reads"), () => {
  ok(isStatic(STATIC!));
});

Deno.test(
  needing([STATIC_BUILD, program("strace")], "the static executable starts if clone3 fails with EPERM"),
  async () => {
    const args = [
      "--follow-forks",
      "--trace=clone,clone3",
      "--inject=clone3:error=EPERM",
      STATIC!,
      "version",
    ];
    const { stdout, stderr } = await runCommand("/usr/bin/strace", args);
    match(stdout, /Agent Protocol: 5/, stderr);
    match(stderr, /clone\(.*CLONE_THREAD/);
  },
);
