/**
 * Replays three rows of tests/scenario/rollouts/rows.ts on real agents, to show that the simulator is faithful. Each uses
 * something that it imitates: files, a failing `prepare` command, or a handler that sets a tag. New cases go in rows.ts.
 */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";

const NETWORK = "127.188.1";

/**
 * The handler notes its version with the content of its files, and sets the tag `version`. Files in the host's directory
 * plant the faults: `fail` for the next run, after which the check fails, and `nobuild` for `prepare`.
 */
function webConfig({ directory, address }: ServiceHost, binary: string, keys: object) {
  const command = [
    `cd ${directory}; read -r version`,
    'echo "$version${SERF_FILES:+($(cat "$SERF_FILES/app"),$(cat "$SERF_FILES/env"))}" >> ran',
    `${binary} tags -rpc-addr=${address}:7373 -set "version=$version"`,
    "if test -e fail; then mv fail sick; exit 1; fi",
    "rm -f sick",
  ].join("\n");
  const prepare = `test ! -e ${directory}/nobuild`;
  return {
    checks: [{ tags: { web: "8080" }, command: `test ! -e ${directory}/sick`, interval: "500ms" }],
    event_handlers: [{ command, prepare, events: ["user:deploy"], retained: true, ...keys }],
  };
}

/** The member `lb` leads, and has no handler. */
class Fleet {
  readonly hosts: ServiceHost[] = [];
  readonly #leader: ServiceHost;

  constructor(readonly binary: string, readonly add: (name: string) => ServiceHost, readonly keys: object) {
    this.#leader = add("lb");
  }

  async boot(): Promise<void> {
    await this.#leader.boot(this.binary, { event_handlers: [] });
    for (const name of ["a", "b"]) await this.#join(name);
  }

  async #join(name: string): Promise<void> {
    const host = this.add(name);
    const count = this.hosts.push(host);
    await host.boot(this.binary, webConfig(host, await Deno.realPath(this.binary), this.keys));
    await this.untilShown(new RegExp(`${count} of ${count}`), "services");
  }

  untilShown(pattern: RegExp, command: string, ...args: string[]): Promise<unknown> {
    const isShown = async () => pattern.test(await this.#leader.run(command, ...args).catch(() => ""));
    return eventually(`'serf ${command}' shows ${pattern}`, PATIENCE_MS, isShown, 300);
  }

  /** Runs a rollout or a rollback, which must end with this exit code. @returns its output. */
  async type(line: string, exitCode = 0): Promise<string> {
    const [command, ...words] = line.split(" ");
    const args = [
      command,
      `-rpc-addr=${this.#leader.agent.rpc}`,
      "-observe=0",
      "-check-timeout=5s",
      ...words,
    ];
    const { code, stdout, stderr } = await runCommand(this.binary, args);
    equal(code, exitCode, `${line}\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** @returns the flag that sends a file with this content. */
  file(name: string, content: string): string {
    const path = `${this.#leader.directory}/${name}-${content}`;
    Deno.writeTextFileSync(path, content);
    return `-file=${name}=${path}`;
  }

  /** Compares all versions that each host has begun. */
  async assertRuns(...expected: string[]): Promise<void> {
    deepEqual(await Promise.all(this.hosts.map((host) => host.ran())), expected);
  }

  async assertRetained(version: string): Promise<void> {
    equal(await this.#leader.run("retained", "deploy"), `${version}\n`);
  }
}

function plant(fault: string, ...hosts: ServiceHost[]): void {
  for (const { directory } of hosts) Deno.writeTextFileSync(`${directory}/${fault}`, "");
}

function testFleet(
  title: string,
  keys: object,
  play: (fleet: Fleet, ...hosts: ServiceHost[]) => Promise<void>,
) {
  testOurs(`e2e: ${title}`, (ours) =>
    withServiceHosts(NETWORK, async (add) => {
      const fleet = new Fleet(ours, add, keys);
      await fleet.boot();
      await play(fleet, ...fleet.hosts);
    }));
}

testFleet(
  "a new secret for a failed release keeps the code of that release",
  { files: true, secrets: ["env"] },
  async (fleet, a) => {
    await fleet.type(`rollout -retain ${fleet.file("app", "1")} ${fleet.file("env", "e1")} deploy v1`);
    plant("fail", a);
    await fleet.type(`rollout -retain -keep-files ${fleet.file("app", "2")} deploy v2`, 1);
    await fleet.type(`rollout -retain -keep-files ${fleet.file("env", "e2")} deploy v2`);
    await fleet.assertRuns("v1(1,e1) v2(2,e1) v2(2,e2)", "v1(1,e1) v2(2,e2)");
    await fleet.assertRetained("v2");
  },
);

testFleet(
  "a rollback is refused if no host started the last release, and suggests a command that works",
  {},
  async (fleet, a, b) => {
    for (const version of ["v1", "bad"]) await fleet.type(`rollout -retain deploy ${version}`);
    plant("nobuild", a, b);
    await fleet.type("rollout -retain deploy fix", 1);
    for (const { directory } of [a, b]) await Deno.remove(`${directory}/nobuild`);
    const advice = (await fleet.type("rollback deploy", 1)).trim().split("run: ").at(-1);
    await fleet.assertRuns("v1 bad", "v1 bad");
    await fleet.assertRetained("bad");
    match(advice, /^serf rollback .*deploy v1$/);
    await fleet.type(advice.replace("serf ", ""));
    await fleet.assertRuns("v1 bad v1", "v1 bad v1");
    await fleet.assertRetained("v1");
  },
);

testFleet(
  "-auto-rollback restores a host even if its handler changed the tag that selected it",
  {},
  async (fleet, a) => {
    await fleet.type("rollout deploy v1");
    await fleet.untilShown(/^a .*\nb |^b .*\na /m, "members", "-tag=version=v1");
    plant("fail", a);
    await fleet.type("rollout -tag version=^v1$ -auto-rollback deploy v2", 1);
    await fleet.assertRuns("v1 v2 v1", "v1");
  },
);
