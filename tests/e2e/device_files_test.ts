/** Deno refuses paths in /dev and /proc to a program that has less than all permissions. */
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { OURS, testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { CAN_MOUNT, MountNamespace } from "../support/namespaces.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODw==";
const NEW_KEY = "EBESExQVFhcYGRobHB0eHw==";

/** Replaces /dev with an empty directory that has the devices which programs need. */
const OWN_DEV = "mount --rbind /dev /mnt && mount -t tmpfs tmpfs /dev && ln -s /mnt/null /mnt/urandom /dev";

Deno.test({
  name: "e2e: -syslog sends the log to /dev/log",
  ignore: OURS === undefined || !CAN_MOUNT,
  fn: async () => {
    await using namespace = await MountNamespace.create(OWN_DEV);
    const daemon = Deno.listenDatagram({ transport: "unixpacket", path: namespace.path("/dev/log") });
    try {
      const binary = await namespace.executable(namespace.path("/dev/serf"), OURS!);
      await withAgents(async (start) => {
        await start({ binary, name: "logs", host: "127.20.90.1", args: ["-syslog"] });
        const [line] = await daemon.receive();
        match(new TextDecoder().decode(line), /^<\d+>.* serf\[\d+\]: agent: Serf agent starting\n$/);
      });
    } finally {
      daemon.close();
    }
  },
});

testOurs("e2e: the configuration, the keyring and the snapshot can be in /dev/shm", async (ours) => {
  const directory = await Deno.makeTempDir({ dir: "/dev/shm" });
  try {
    await Deno.writeTextFile(`${directory}/keyring`, JSON.stringify([KEY]));
    const config = { keyring_file: `${directory}/keyring`, snapshot_path: `${directory}/snapshot` };
    await Deno.writeTextFile(`${directory}/serf.json`, JSON.stringify(config));
    await withAgents(async (start) => {
      const agent = await start({
        binary: ours,
        name: "shm",
        host: "127.20.90.2",
        args: [`-config-dir=${directory}`],
      });
      await commandAt(ours, agent, "keys", `-install=${NEW_KEY}`);
      deepEqual(JSON.parse(await Deno.readTextFile(config.keyring_file)), [KEY, NEW_KEY]);
      await commandAt(ours, agent, "leave");
      await agent.ended();
      match(await Deno.readTextFile(config.snapshot_path), /^alive: shm /m);
    });
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

/** Lines for bash that give the text `$TEXT` to `serf ARGUMENTS FLAG=PATH`. */
const WAYS = [
  'exec "$@" "$FLAG=/dev/stdin" $LAST < <(printf %s "$TEXT")',
  'printf %s "$TEXT" > text; exec "$@" "$FLAG=/dev/stdin" $LAST < text',
  'exec "$@" "$FLAG="<(printf %s "$TEXT") $LAST',
  'exec "$@" "$FLAG=/proc/self/fd/0" $LAST <<< "$TEXT"',
];

testOurs("e2e: -config-file and -payload-file read standard input and other pipes", async (ours) => {
  for (const way of WAYS) {
    const binary = await Deno.makeTempFile();
    await Deno.writeTextFile(binary, `#!/bin/bash\nset -- '${ours}' "$@"\n${way}\n`, { mode: 0o755 });
    await withAgents(async (start) => {
      const TEXT = JSON.stringify({ tags: { from: "pipe" }, event_handlers: ["user=cat > payload"] });
      const env = { FLAG: "-config-file", TEXT, PATH: "/usr/bin:/bin" };
      const agent = await start({ binary, name: "pipe", host: "127.20.90.3", env });
      deepEqual((await membersOf(ours, agent.rpc))[0]!.tags, { from: "pipe" }, way);

      const sent = await runCommand(binary, ["event", `-rpc-addr=${agent.rpc}`], {
        cwd: agent.directory,
        env: { FLAG: "-payload-file", TEXT: "hello", LAST: "deploy" },
      });
      equal(sent.code, 0, `${way}: ${sent.stdout}${sent.stderr}`);
      await eventually(`the handler has the payload: ${way}`, PATIENCE_MS, async () => {
        return await Deno.readTextFile(`${agent.directory}/payload`).catch(() => "") === "hello\n";
      });
    }).finally(() => Deno.remove(binary));
  }
});
