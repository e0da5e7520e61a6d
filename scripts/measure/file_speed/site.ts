/** Hosts in network namespaces on a bridge, each with an agent and sshd. Their processes end with those of the script. */
import { equal } from "node:assert/strict";
import { eventually, PATIENCE_MS, runCommand } from "../../../lab/agents.ts";
import { SSHD } from "../rollout_speed/ansible.ts";

const HANDLER = { command: "true", events: ["user:deploy"], files: true };
const ENV = { PATH: "/usr/sbin:/usr/bin:/bin" };

export class Site {
  /** The process of each host's agent. Host 0 sends, and has no handler. */
  readonly agents: Deno.ChildProcess[] = [];

  constructor(readonly binary: string, readonly directory: string, readonly size: number) {}

  /** @param host undefined for the namespace of the bridge. @returns the output. */
  async run(commands: string, host?: number): Promise<string> {
    const shell = ["sh", "-euc", commands];
    const args = host === undefined ? shell : ["ip", "netns", "exec", `h${host}`, ...shell];
    const options = { cwd: this.directory, env: ENV, timeoutMs: 900_000 };
    const { code, stdout, stderr } = await runCommand("/usr/bin/env", args, options);
    equal(code, 0, `${commands}: ${stdout}${stderr}`);
    return stdout;
  }

  async connect(): Promise<void> {
    await this.run(`ip link add br0 type bridge; ip link set br0 up; mkdir /run/sshd
      for key in host_key user_key; do ssh-keygen -q -t ed25519 -N '' -f $key; done
      echo "* $(cat host_key.pub)" > known_hosts`);
    for (let host = 0; host < this.size; host++) {
      await this.run(`ip netns add h${host}
        ip link add name h${host} type veth peer name eth0 netns h${host}; ip link set dev h${host} master br0 up`);
      await this.run(
        `ip link set lo up; ip link set eth0 up; ip address add ${addressOf(host)}/24 dev eth0
        ${SSHD} -f /dev/null -o "HostKey $PWD/host_key" -o "AuthorizedKeysFile $PWD/user_key.pub" -o 'StrictModes no' \\
          -o "SetEnv HOME=$PWD" -o 'Subsystem sftp internal-sftp' -o 'AuthenticationMethods publickey'`,
        host,
      );
    }
  }

  /** Limits each link in both directions. @param rate such as `100mbit`. */
  async limit(rate: string): Promise<void> {
    for (let host = 0; host < this.size; host++) {
      const queue = `root tbf rate ${rate} burst 128kb latency 50ms`;
      await this.run(`tc qdisc add dev h${host} ${queue}; tc -n h${host} qdisc add dev eth0 ${queue}`);
    }
  }

  /** Starts new agents with empty disks on the first hosts, and ends the earlier ones. */
  async startAgents(count: number): Promise<void> {
    for (const agent of this.agents.splice(0)) {
      agent.kill("SIGKILL");
      await agent.status;
    }
    await this.run("rm -rf agents; mkdir agents");
    const key = (await this.run(`${this.binary} keygen`)).trim();
    for (let host = 0; host < count; host++) this.agents.push(await this.#startAgent(host, key));
    await eventually("the agents have joined", 5 * PATIENCE_MS, async () => {
      const members = await this.run(`${this.binary} members -status=alive || true`, 0);
      return members.match(/ alive/g)?.length === count;
    }, 500);
  }

  async scp(file: string, host: number): Promise<void> {
    const options = "-q -F none -i user_key -o UserKnownHostsFile=known_hosts";
    await this.run(`scp ${options} ${file} ${addressOf(host)}:$PWD/copied`, 0);
  }

  /** All that host 0 has put on its link. */
  async sentBytes(): Promise<number> {
    return Number(await this.run("cat /sys/class/net/eth0/statistics/tx_bytes", 0));
  }

  async #startAgent(host: number, key: string): Promise<Deno.ChildProcess> {
    const config = {
      node_name: `h${host}`,
      bind: addressOf(host),
      encrypt_key: key,
      snapshot_path: `agents/${host}.snapshot`,
      retry_join: [addressOf(0)],
      retry_interval: "1s",
      event_handlers: host === 0 ? [] : [HANDLER],
    };
    await Deno.writeTextFile(`${this.directory}/agents/${host}.json`, JSON.stringify(config));
    const start = `exec ${this.binary} agent -config-file=agents/${host}.json > agents/${host}.log 2>&1`;
    const args = ["netns", "exec", `h${host}`, "sh", "-c", start];
    return new Deno.Command("ip", { args, cwd: this.directory, env: ENV, stdin: "null" }).spawn();
  }
}

function addressOf(host: number): string {
  return `192.168.7.${10 + host}`;
}
