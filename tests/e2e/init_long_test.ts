/** `serf init -dir` for a user without root, on hosts with addresses of their own. tests/systems has the service. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { decodeSecret, encodeSecret } from "../../lib/cli/init/secret.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { BridgedHosts, quoted } from "../support/bridged_hosts.ts";
import type { RunningChild } from "../support/running_child.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

/** A host on which the user `nobody` works in a home directory of its own. */
class Host {
  readonly home: string;
  readonly #hosts: BridgedHosts;
  readonly #name: string;

  constructor(hosts: BridgedHosts, name: string) {
    this.#hosts = hosts;
    this.#name = name;
    this.home = `/mnt/${name}`;
  }

  asRoot(commands: string): Promise<string> {
    return this.#hosts.output(commands, this.#name);
  }

  start(commands: string): RunningChild {
    // This is the variable that `serf init -dir=d` prints.
    const variable = `SERF_TOKEN_DIR=${this.home}/d/run`;
    const shell = `env ${variable} setpriv --reuid=nobody --regid=nogroup --clear-groups bash -euc ${
      quoted(commands)
    }`;
    const script =
      `hostname ${this.#name}; install -d -o nobody ${this.home}; cd ${this.home}; exec ${shell}`;
    return this.#hosts.run(`exec unshare --uts sh -c ${quoted(script)}`, this.#name);
  }

  async run(commands: string, code = 0): Promise<string> {
    const child = this.start(commands);
    equal(await child.ended(), code, `${commands}\n${child.stdout}`);
    return child.stdout;
  }

  /** The command must fail with this one line, and change no file. */
  async refuses(command: string, line: RegExp): Promise<string> {
    const list = "find . ! -name 'snapshot*' ! -name history ! -type d -printf '%p %T@\\n'";
    const before = await this.run(list);
    const output = await this.run(command, 1);
    match(output, line);
    match(output, /^.*\n$/);
    equal(await this.run(list), before);
    return output;
  }

  async startAgent(command = "serf agent -config-dir=d"): Promise<RunningChild> {
    const agent = this.start(command);
    ok(await agent.until("Log data will now stream in"), agent.stdout);
    return agent;
  }

  async untilAlive(count: number): Promise<void> {
    await eventually(`${count} members are alive`, PATIENCE_MS, async () => {
      return await this.run("serf members -status=alive | wc -l") === `${count}\n`;
    });
  }
}

function testInit(name: string, run: (one: Host, two: Host, three: Host) => Promise<void>): void {
  Deno.test({
    name: `e2e: init: ${name}`,
    ignore: OURS === undefined || !CAN_SANDBOX,
    fn: async () => {
      await using sandbox = await Sandbox.create(OURS!);
      const hosts = await BridgedHosts.create(sandbox, "192.168.7.254/24");
      // The user may be unable to enter the directory of the executable.
      await hosts.output("cp -L dist/serf /mnt/serf; ln -sf /mnt/serf /usr/local/bin/serf");
      const add = async (number: number) => new Host(hosts, await hosts.add(`192.168.7.${number}/24`));
      await run(await add(1), await add(2), await add(3));
    },
  });
}

function secretIn(output: string): string {
  return /^serf[12]:.*(?=\n$)/m.exec(output)![0];
}

function join(secret: string, flags = ""): string {
  return `echo ${quoted(secret)} | serf init -dir=d -join=- ${flags}`;
}

testInit("three hosts become a cluster with a label and a profile, in any order", async (one, two, three) => {
  const first = await one.run("serf init -dir='my dir' -tag role=lb -label=shop -profile=local");
  const secret = secretIn(first);
  const start = (output: string) => /^Start the agent: (.*)/m.exec(output)![1]!;
  equal(
    await one.run("cd 'my dir'; stat -c '%n %U %a' *"),
    "access.json nobody 644\ncluster.json nobody 644\nkeyring nobody 600\n",
  );

  const early = await two.run(join(secret, "-node=web -tag role=web"));
  match(
    early,
    /^Warning: 192\.168\.7\.1:7946 refused the connection\..*\nWarning: No member accepted the key/,
  );
  deepEqual(JSON.parse(await two.run("cat d/cluster.json")), {
    node_name: "web",
    tags: { role: "web" },
    label: "shop",
    profile: "local",
    keyring_file: `${two.home}/d/keyring`,
    retry_join: ["192.168.7.1:7946"],
    snapshot_path: `${two.home}/d/snapshot`,
    history_path: `${two.home}/d/history`,
    rejoin_after_leave: true,
  });
  await two.startAgent(`cd /; ${start(early)}`);
  await one.startAgent(`cd /; ${start(first)}`);

  // The file has the whole output, as a script would save it.
  const late = await three.run(`echo ${quoted(first)} >saved; serf init -dir=d -join=saved`);
  match(late, /^The member at 192\.168\.7\.1:7946 accepts the key\.$/m);
  await three.startAgent(start(late));
  await three.untilAlive(3);
  match(await three.run("serf members -tag role=lb; serf info"), /^host1 [^]*encrypted = true/);
  const { addresses, ...rest } = decodeSecret(await three.run("serf init -print"));
  deepEqual({ ...rest, addresses: ["192.168.7.1:7946"] }, decodeSecret(secret));
  deepEqual([addresses[0], addresses.length], ["192.168.7.3:7946", 3]);
});

testInit("a second run changes nothing, and another key is refused", async (one, two) => {
  const secret = secretIn(await one.run("serf init -dir=d -tag role=lb"));
  const state = "stat -c '%n %i %z' d/*; cat d/*";
  const before = await one.run(state);
  for (const command of ["serf init -dir=d", "serf init -dir=d -tag role=lb", join(secret)]) {
    match(await one.run(command), /^This host has (?:a|this) key in \S+\. Nothing was changed\.\n/);
  }
  match(await one.run("serf init -dir=d -tag role=db"), /^Warning: 'tags' was not changed/);
  equal(await one.run(state), before);

  // A restricted secret would add access.json to a host that already has its key.
  const other = secretIn(await two.run("serf init -dir=d -access=open"));
  await one.refuses(
    join(other),
    /^This host already has a different key in \S+keyring\. .* 'Move a host to another cluster'/,
  );
  await one.run(`rm d/cluster.json`);
  await one.refuses(
    join(other),
    /keyring exists, but the configuration does not use it\. Move the existing file elsewhere/,
  );
  await one.run(`rm d/keyring; ${join(other)}`);

  await two.run(`rm d/*; echo '{"encrypt_key": "${decodeSecret(other).key}"}' >d/own.json`);
  match(await two.run(join(other)), /^This host has this key in 'encrypt_key'/);
  match(await two.run("serf init -dir=d"), /^This host has a key in 'encrypt_key'\. Nothing was changed\./);
  equal(await two.run("ls d"), "own.json\n");
  await two.refuses(join(secret), /^This host already has a different key in 'encrypt_key'/);
  await two.run('echo \'{"log_level": "info"}\' >d/own.json');
  await two.startAgent(`serf agent -config-dir=d -encrypt=${decodeSecret(other).key}`);
  match(await two.run(join(other)), /^This host has this key in the agent at 127\.0\.0\.1:7373/);
  await two.refuses(join(secret), /^This host already has a different key in the agent/);
});

testInit("a secret that is damaged or in the wrong place is refused, and not shown", async (one, two) => {
  const secret = secretIn(await one.run("serf init -dir=d"));
  const body = secret.split(":")[1]!;
  const cases: readonly (readonly [string, RegExp])[] = [
    [join(secret.slice(0, 60)), /^The secret is incomplete or damaged/],
    [join(secret.replace(":W", ":X")), /^The secret is incomplete or damaged/],
    [join(secret.slice(3)), /^No join secret found in the input/],
    [join(decodeSecret(secret).key), /^No join secret found in the input/],
    ["serf init -dir=d -join=- </dev/null", /^No join secret found in the input/],
    [`serf init -dir=d -join=${secret}`, /^Do not pass the secret as an argument, where any user/],
    [`serf init -dir=d -join=- ${secret}`, /^Do not pass the secret as an argument, where any user/],
    [`serf init -dir=d -join=${body}`, /^Error reading the secret: open <hidden>: no such file/],
    ["serf init -dir=d -join=192.168.7.1", /^Error reading the secret: .* -join=- and paste the secret/],
    ["serf init -dir=d -join=", /^-join has no value/],
    ["serf init -dir=d join", /^'serf init' takes no positional arguments/],
    [join(secret, "-label=x"), /^-label cannot be used with -join/],
    ["serf init -dir=d -print -tag a=b", /^-tag cannot be used with -print/],
    ["serf init -dir=d -cluster=", /^-cluster has no value/],
    ["serf init -dir=d -cluster=../x", /^The name of a cluster has 1 to 32/],
    ["serf init -dir=d -port=70000", /^-port must be between/],
    ["serf init -dir=d -retry-join=", /^-retry-join has no value/],
  ];
  for (const [command, line] of cases) {
    ok(!(await two.refuses(command, line)).includes(body.slice(8, 24)), command);
  }
  equal(await two.run("ls"), "");
});

testInit("after a key rotation, only the newly printed secret works", async (one, two) => {
  const old = secretIn(await one.run("serf init -dir=d"));
  await one.startAgent();
  await one.run(`serf keygen >new; serf keys -install=- <new; serf keys -use=- <new`);
  await one.run(`echo ${decodeSecret(old).key} | serf keys -remove=-`);
  await two.refuses(
    join(old),
    /^The agent at 192\.168\.7\.1:7946 uses a different key, .* 'serf init -print'/,
  );

  await one.refuses(
    join(old),
    /^This host already has a different key in \S+\. If it missed a key rotation, copy .* get a current secret/,
  );

  const printed = decodeSecret(await one.run("serf init -print"));
  equal(decodeSecret(await one.run("serf init -dir=d -print")).key, printed.key);
  equal(`${printed.key}\n`, await one.run("cat new"));
  const mislabelled = await two.run(`${join(encodeSecret({ ...printed, label: "old" }))}; rm -r d`);
  match(mislabelled, /^Warning: 192\.168\.7\.1:7946 closed the connection\. Make sure that its 'label'/);
  const addresses = ["192.168.9.9:7946", ...printed.addresses];
  const partly = await two.run(join(encodeSecret({ ...printed, addresses })));
  match(partly, /accepts the key\.\nWarning: 192\.168\.9\.9:7946 is not responding\./);
  ok(!partly.includes("No member"), partly);
});

testInit("printing the join secret requires the admin role", async (one, two) => {
  await one.run(`mkdir d; umask 077; echo '{"write_tokens": {"ci": "w"}, "rpc_auth": "a"}' >d/tokens.json`);
  const output = await one.run("serf init -dir=d");
  ok(!output.includes("Warning"), output);
  await one.startAgent();
  match(await one.run("SERF_TOKEN_DIR= serf init -print", 1), /Authentication required/);
  match(await one.run("SERF_RPC_AUTH=w serf init -print", 1), /needs a token with the role admin/);
  equal(await one.run("SERF_RPC_AUTH=a serf init -print"), `${secretIn(output)}\n`);

  const [, remedy] = /^Warning: Any user .* run: (.+)$/m.exec(
    await two.run("serf init -dir=d -access=open"),
  )!;
  match(
    await two.run(remedy!),
    /^Wrote \S+\/d\/access\.json\. .*\n.*\nRestart the agent to apply this change/,
  );
  match(await two.run(remedy!), /Nothing was changed/);
  await two.run(`rm d/*; echo '{"rpc_addr": "unix:rpc.sock"}' >d/rpc.json`);
  const closed = await two.run("serf init -dir=d -access=open");
  ok(!closed.includes("Warning"), closed);
});

testInit(
  "a host in an unencrypted cluster is refused until it leaves and deletes its snapshot",
  async (one, two) => {
    await one.startAgent("serf agent");
    await one.refuses(
      "serf init -print",
      /^Error getting the secret: the agent is running without an encryption key/,
    );

    await two.run(
      `mkdir d; echo '{"snapshot_path": "${two.home}/snapshot", "rejoin_after_leave": true}' >d/own.json`,
    );
    const agent = await two.startAgent("serf agent -config-dir=d -join=192.168.7.1");
    await two.refuses(
      "serf init -dir=d",
      /in an unencrypted cluster: the agent at \S+ lists other members\./,
    );
    await two.run("serf leave");
    await agent.ended();
    await two.refuses("serf init -dir=d", /in an unencrypted cluster: \S+snapshot lists other members\./);
    await two.run("rm snapshot; serf init -dir=d");
    equal(JSON.parse(await two.run("cat d/cluster.json")).snapshot_path, undefined, "it keeps its own path");
  },
);

testInit("the whole configuration is checked before anything is written", async (one, two) => {
  const unwritten = /\nThe agent would not start, so nothing was written\n$/;
  for (const flags of [`-tag big=${"x".repeat(600)}`, "-profile=fast", "-advertise=192.168.7.1:x"]) {
    match(await one.run(`serf init -dir=d ${flags}`, 1), unwritten);
  }
  await one.refuses("serf init -dir=d -advertise=0.0.0.0", /Other members cannot reach 0\.0\.0\.0/);
  await one.refuses(
    "serf init -dir=/usr/local/d",
    /permission denied\. Set -dir to a directory that you can write to/,
  );
  equal(await one.run("ls"), "");
  await one.run(`mkdir d; echo '{"tags_file": "tags"}' >d/own.json`);
  match(await one.run("serf init -dir=d -tag a=b", 1), unwritten);
  await one.run(`echo '{"log_levl": "info"}' >d/own.json`);
  match(await one.run("serf init -dir=d", 1), /own\.json.*log_levl/s);
  await one.run(`echo '{"label": "mine"}' >d/own.json`);
  await one.refuses(join(secretIn(await two.run("serf init -dir=d"))), /sets 'label' to a different value/);

  // This handler is valid only together with the new snapshot.
  await one.run(
    `echo '{"label": "mine", "event_handlers": [{"command": "true", "retained": true}]}' >d/own.json`,
  );
  equal(decodeSecret(await one.run("serf init -dir=d")).label, "mine");
});

testInit("a host with several addresses says which one it has chosen", async (one, two) => {
  for (const host of [one, two]) {
    await host.asRoot(`ip route add default via 192.168.7.254
      ip link add docker0 type bridge; ip link set docker0 up; ip address add 172.17.0.1/16 dev docker0`);
  }
  const output = await one.run("serf init -dir=d");
  match(
    output,
    /This host is 192\.168\.7\.1\.\nOther addresses: 172\.17\.0\.1 \(docker0\)\. .* set 'advertise'/,
  );
  const chosen = await two.run("serf init -dir=d -advertise=172.17.0.1:8000");
  match(chosen, /This host is 172\.17\.0\.1\.\nStart the agent/);
  deepEqual(decodeSecret(chosen).addresses, ["172.17.0.1:8000"]);

  await one.asRoot("ip address flush dev eth0; ip address add 203.0.113.5/24 dev eth0");
  await one.refuses("serf init -dir=public", /^This host needs -advertise, .* docker0, .*=203\.0\.113\.5/);
  await one.refuses(
    `echo ${secretIn(chosen)} | serf init -dir=public -join=- -advertise=203.0.113.5 -port=8000`,
    /^The join secret lists only this host's own addresses/,
  );
  await one.asRoot("ip link delete docker0");
  await one.refuses("serf init -dir=public", /use -advertise=203\.0\.113\.5/);
});

testInit(
  "the join secret applies -access=group to new hosts, and to hosts that already have the key",
  async (one, two, three) => {
    await one.refuses("serf init -dir=d -access=", /^-access must be 'group' or 'open'/);
    await one.run("mkdir d; echo {} >d/access.json");
    await one.refuses("serf init -dir=d -access=group", /access\.json exists, but has no 'token_dir'/);
    const output = await one.run("rm d/access.json; serf init -dir=d -access=group");
    ok(!output.includes("Warning"), output);
    const [secret] = /^serf2:.*/m.exec(output)!;
    await one.startAgent();
    equal(await one.run(`${/export .*/.exec(output)![0]}; serf init -print`), `${secret}\n`);

    // The pipe has other lines first, and never ends.
    await two.run(`mkfifo pipe; exec 3<>pipe; echo ${quoted(output)} >&3; serf init -dir=d -join=- <&3`);
    match(await three.run(`echo ${secret} | serf init -dir=d -join=- -access=open`), /^Warning: Any user/m);
    await three.run(`echo ${secret} | serf init -dir=d -join=-`);
    for (const host of [two, three]) {
      deepEqual(JSON.parse(await host.run("cat d/access.json")), { token_dir: `${host.home}/d/run` });
    }
  },
);

testInit("-access=group warns of an RPC socket that the group cannot open", async (one) => {
  const initWith = (mode: string) =>
    one.run(
      `mkdir ${mode}; echo '{"rpc_addr": "unix:rpc.sock", "rpc_socket_mode": "${mode}"}' >${mode}/rpc.json
      serf init -dir=${mode} -access=group`,
    );
  match(await initWith("0600"), /^Warning: The RPC socket's permissions may lock the group out/m);
  ok(!(await initWith("0666")).includes("Warning"));
});

testInit(
  "existing join options are allowed, and a host name in the secret works without the first host",
  async (one, two, three) => {
    await one.asRoot("echo 192.168.7.2 seeds.example >>/etc/hosts");
    await one.run(`mkdir d; echo '{"retry_join": ["192.168.7.2"]}' >d/own.json`);
    const first = await one.run("serf init -dir=d -retry-join=seeds.example");
    match(first, /^Warning: The configuration already lists hosts to join/m);
    const secret = secretIn(first);
    deepEqual(decodeSecret(secret).addresses, ["seeds.example", "192.168.7.1:7946"]);
    await two.run(`mkdir d; echo '{"join_command": "echo 192.168.7.1"}' >d/own.json; ${join(secret)}`);
    await two.startAgent();

    // The first host never starts.
    match(await three.run(join(secret)), /^The member at seeds\.example accepts the key/m);
    const agent = await three.startAgent();
    await three.untilAlive(2);
    const addresses = ["10.9.9.9", "seeds.example", "192.168.7.3:7946", "192.168.7.2:7946"];
    deepEqual(decodeSecret(await three.run("serf init -print -retry-join=10.9.9.9")).addresses, addresses);
    await three.run("serf leave");
    await agent.ended();
    const stopped = await three.run("serf init -dir=d -print -retry-join=10.9.9.9");
    match(stopped, /^Warning: .* the secret is outdated$/m);
    deepEqual(decodeSecret(stopped), { ...decodeSecret(secret), addresses });
    match(await three.run("serf init -print -rpc-addr=127.0.0.1:7373", 1), /connection refused/);
  },
);

testInit("a second agent on a host gets ports of its own, or no files", async (one) => {
  const secret = await one.run("serf init -dir=first");
  await one.startAgent("serf agent -config-dir=first");
  const join = `echo ${quoted(secret)} | serf init -dir=d -join=- -node=second`;
  for (const command of [join, "serf init -dir=d"]) {
    await one.refuses(command, /^Port 7946 is already in use .* -port, or stop that program/);
  }
  await one.run(`test ! -e d && mkdir d && echo '{"log_level": "info"}' >d/own.json`);
  await one.refuses(join, /^Port 7946 is already in use/);
  const output = await one.run(`${join} -port=7947`);
  ok(!output.includes("Warning"), output);
  await one.startAgent(
    `${/^Start the agent: (.*)/m.exec(output)![1]} -event-handler='query:who=serf info | grep name'`,
  );
  await one.untilAlive(2);
  const [exports] = /export SERF_RPC_ADDR=\S+ SERF_TOKEN_DIR=\S+/.exec(output)!;
  match(await one.run(`${exports}; serf info`), /name = second/);
  match(await one.run(`${exports}; serf query -first -timeout=5m who`), /name = second/);
});

testInit("a second agent is restarted with the command that started it", async (one) => {
  await one.run(`mkdir d && echo '{"rpc_addr": "127.0.0.1:7374"}' >d/rpc.json`);
  const [, start] = /^Start the agent: (.*)/m.exec(await one.run("serf init -dir=d -access=open"))!;
  match(start!, /SERF_RPC_ADDR=\S*127\.0\.0\.1:7374/);
  equal(/restart it: (.*)/.exec(await one.run("serf init -dir=d"))![1], start);
  equal(/^Restart the agent.*?: (.*)/m.exec(await one.run("serf init -dir=d -access=group"))![1], start);
});

testInit(
  "a named cluster runs beside another one, and its scripts talk to their own agent",
  async (one, two) => {
    await one.run("serf init -dir=plain -access=open");
    await one.startAgent("serf agent -config-dir=plain");

    const output = await one.run("serf init -dir=d -cluster=cache -access=group");
    ok(!output.includes("Warning"), output);
    match(output, /^The cluster 'cache' uses the port 24719\./m);
    const [exports] = /export SERF_RPC_ADDR=\S+ SERF_TOKEN_DIR=\S+/.exec(output)!;
    const scripts = {
      event_handlers: ["query:mark=serf tags -set own=1 && serf tags -rpc-addr=127.0.0.1:7373 -set other=1"],
      checks: [{ name: "c", command: "serf tags -set checked=1", interval: "1s", tags: { up: "1" } }],
    };
    await one.run(`echo ${quoted(JSON.stringify(scripts))} >d/scripts.json`);
    await one.startAgent();
    await two.refuses(
      `echo ${quoted(output)} | serf init -dir=d -join=- -cluster=web`,
      /belongs to the cluster 'cache'/,
    );
    await two.run(`echo ${quoted(output)} | serf init -dir=d -join=-`);
    await two.startAgent();
    await one.run(`${exports}; serf query -first -timeout=5m -node=host1 mark`);
    await eventually("the scripts have set their tags", PATIENCE_MS, async () => {
      return /checked=1.*own=1.*\nhost2 +192\.168\.7\.2:24719/.test(
        await one.run(`${exports}; serf members`),
      );
    });
    match(await one.run("SERF_TOKEN_DIR= serf members"), /^host1 +192\.168\.7\.1:7946 +alive +other=1\n$/);
    const { cluster, port } = decodeSecret(await one.run(`${exports}; serf init -print`));
    deepEqual([cluster, port], ["cache", 24_719]);
  },
);
