/** A root directory without a C library, like a container built from `scratch` or `busybox`. */
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand, withPeers } from "../lab/agents.ts";
import { STATIC, THEIRS } from "../lab/binaries.ts";
import { equal } from "../support/assert.ts";
import { type Capability, needing, program } from "../support/capabilities.ts";
import { inFolder, shell } from "../support/installation.ts";
import { CAN_MOUNT } from "../support/namespaces.ts";

export const STATIC_BUILD: Capability = { name: "$SERF_STATIC", isPresent: () => STATIC !== undefined };
const NEEDS: Capability[] = [
  STATIC_BUILD,
  { name: "HashiCorp's agent", isPresent: () => THEIRS !== undefined },
  { name: "mount namespaces", isPresent: () => CAN_MOUNT },
  program("busybox"),
];

export class BareRoot {
  readonly path: string;
  /** Runs the root's `serf` as an unprivileged user, with a read-only root. */
  readonly serf: string;

  constructor(readonly folder: string) {
    this.path = `${folder}/root`;
    this.serf = `${folder}/enter`;
  }

  async create(): Promise<void> {
    await shell(this.folder, "umask 022; mkdir -p root/proc root/etc root/usr/bin");
    const script = `#!/bin/sh
      export PATH=/usr/sbin:/usr/bin:/sbin:/bin
      exec unshare --mount sh -ec 'mount --bind -o ro "$0" "$0"; mount -t proc proc "$0/proc"
        exec chroot --userspec=65534:65534 "$0" serf "$@"' ${this.path} "$@"`;
    await Deno.writeTextFile(this.serf, script, { mode: 0o755 });
  }

  addSerf(): Promise<void> {
    return Deno.copyFile(STATIC!, `${this.path}/usr/bin/serf`);
  }

  /** Adds what handlers need: a shell from Debian's busybox-static package, and /dev/null. */
  async addBusyBox(): Promise<void> {
    await shell(this.path, "install -D /bin/busybox bin/busybox; chroot . /bin/busybox --install -s /bin");
    await shell(this.path, "mkdir dev; mknod -m 666 dev/null c 1 3");
  }

  write(path: string, text: string): Promise<void> {
    return Deno.writeTextFile(this.path + path, text, { mode: 0o755 });
  }

  /** Runs a BusyBox script as root, with write access and a noexec /tmp, but without a terminal. */
  administer(script: string) {
    const enter = `exec 2>&1; mkdir -p tmp; mount -t proc proc proc
      mount -t tmpfs -o noexec tmpfs tmp; exec setsid --wait chroot . /bin/sh -c "$0"`;
    const options = { cwd: this.path, env: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" } };
    return runCommand("/usr/bin/unshare", ["--mount", "sh", "-ec", enter, script], options);
  }
}

export function testRoot(name: string, run: (root: BareRoot) => Promise<void>): void {
  Deno.test(needing(NEEDS, name), () =>
    inFolder(async (folder) => {
      const root = new BareRoot(folder);
      await root.create();
      await run(root);
    }));
}

/** The agent joins HashiCorp's agent with encryption, runs a handler that calls `serf`, and leaves on Ctrl-C. */
export function expectWorkingAgent(root: BareRoot): Promise<void> {
  return withPeers(async (start) => {
    const key = `-encrypt=${btoa("sixteen bytes ok")}`;
    const peer = await start({ binary: THEIRS!, name: "peer", host: "127.17.0.1", args: [key] });
    const handler = "-event-handler=user:deploy=serf tags -rpc-addr=127.17.0.2:7373 -set version=$(cat)";
    const args = [key, "-join=127.17.0.1", handler];
    const agent = await start({ binary: root.serf, name: "bare", host: "127.17.0.2", args });
    const seen = async () => (await membersOf(THEIRS!, peer.rpc)).find(({ name }) => name === "bare");
    await eventually("the agent joins", PATIENCE_MS, seen);
    await commandAt(THEIRS!, peer, "event", "-coalesce=false", "deploy", "v1");
    await eventually(
      "the handler sets a tag",
      PATIENCE_MS,
      async () => (await seen())!.tags.version === "v1",
    );
    equal(await agent.signal("SIGINT"), 0);
    await eventually("the agent has left", PATIENCE_MS, async () => (await seen())!.status === "left");
  });
}
