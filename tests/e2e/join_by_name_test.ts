/** Joins by names that a DNS server resolves. */
import { ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import type { RunningChild } from "../support/running_child.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";
import { ROOT } from "../../scripts/support/root.ts";

/** The server's address, and the addresses of the agents. They belong to the sandbox's loopback interface. */
const DNS = "10.0.0.1";
const HOSTS = { web1: "127.0.85.1", web2: "127.0.85.2", web3: "127.0.85.3" } as const;
const IGNORED = OURS === undefined || !CAN_SANDBOX;

type SetRecords = (records: Record<string, unknown[]>) => Promise<void>;

/**
 * Runs a test in a sandbox with a DNS server, which has no records at first.
 * @param options the second line of resolv.conf. By default, resolvers wait as long as they can for a slow server.
 */
async function withDns(
  run: (sandbox: Sandbox, setRecords: SetRecords) => Promise<void>,
  options = "options timeout:30",
): Promise<void> {
  await using sandbox = await Sandbox.create(OURS!);
  const zone = await Deno.makeTempFile();
  // The server reads the file for each question, and ends if it finds it half written.
  const setRecords: SetRecords = async (records) => {
    await Deno.writeTextFile(`${zone}.new`, JSON.stringify(records));
    await Deno.rename(`${zone}.new`, zone);
  };
  await setRecords({});
  const server = `${ROOT}/tests/support/dns_server.ts`;
  const dns = sandbox.run(`
    printf 'nameserver ${DNS}\n${options}\n' > /etc/resolv.conf
    export HOME=${Deno.env.get("HOME") ?? "/root"}
    exec ${Deno.execPath()} run --quiet --allow-all --config=${ROOT}/deno.json ${server} ${DNS} ${zone}`);
  ok(await dns.until("ready."), dns.stdout);
  await run(sandbox, setRecords);
  await Deno.remove(zone);
}

/** Starts an agent at `address`, such as `127.0.85.1:7946`. */
function startAgent(sandbox: Sandbox, name: string, address: string, flags = ""): RunningChild {
  const rpc = `${address.split(":")[0]}:7373`;
  return sandbox.run(
    `echo "pid $$."; exec serf agent -node=${name} -bind=${address} -rpc-addr=${rpc} ${flags}`,
  );
}

async function membersAt(sandbox: Sandbox, host: string): Promise<string> {
  const list = sandbox.run(`serf members -rpc-addr=${host}:7373`);
  await list.ended();
  return list.stdout;
}

Deno.test({
  name:
    "e2e: retry_join resolves DNS names and SRV records again at each attempt, and contacts all their addresses",
  ignore: IGNORED,
  fn: () =>
    withDns(async (sandbox, setRecords) => {
      const start = (name: keyof typeof HOSTS, port: number, join: string) =>
        startAgent(sandbox, name, `${HOSTS[name]}:${port}`, `-retry-join=${join} -retry-interval=1s`);
      const one = start("web1", 7946, "all.test");
      const two = start("web2", 7001, "_serf._tcp.test");
      const three = start("web3", 7002, "nothing.test");
      // The DNS server has no records yet. So each attempt fails, and the agents try again.
      for (const agent of [one, two, three]) ok(await agent.until("retrying in 1s"), agent.stdout);
      ok(await one.until("lookup all.test: no such host"), one.stdout);
      ok(await two.until("lookup _serf._tcp.test: no SRV records"), two.stdout);

      // web1 first finds only its own address, so it continues to search for other members.
      await setRecords({ "all.test A": [HOSTS.web1] });
      ok(await one.until("Synced with 1 initial agents"), one.stdout);
      await setRecords({
        "_serf._tcp.test SRV": [
          { priority: 20, weight: 1, port: 7946, target: "web1.test" },
          { priority: 10, weight: 1, port: 7002, target: "web3.test" },
        ],
        "web1.test A": [HOSTS.web1],
        "web3.test A": [HOSTS.web3],
      });
      await eventually("all agents know each other", PATIENCE_MS, async () => {
        const lists = await Promise.all(Object.values(HOSTS).map((host) => membersAt(sandbox, host)));
        return lists.every((list) => Object.keys(HOSTS).every((name) => list.includes(name)));
      });
      ok(await two.until("Synced with 2 initial agents"), two.stdout);
    }),
});

Deno.test({
  name: "e2e: a worker finds its crashed server by name again, after the server returned with a new address",
  ignore: IGNORED,
  fn: () =>
    withDns(async (sandbox, setRecords) => {
      await setRecords({ "server.test A": [HOSTS.web1] });
      const server = startAgent(sandbox, "server", `${HOSTS.web1}:7946`);
      ok(await server.until("Log data will now stream in"), server.stdout);
      const worker = startAgent(sandbox, "worker", `${HOSTS.web2}:7946`, "-retry-join=server.test");
      ok(await worker.until("EventMemberJoin: server"), worker.stdout);
      // The process runs in the sandbox, so a signal to the child process of this test would not reach it.
      sandbox.run(`kill -KILL ${/pid (\d+)\./.exec(server.stdout)![1]}`);
      ok(await worker.until("No other member is reachable"), worker.stdout);

      await setRecords({ "server.test A": [HOSTS.web3] });
      startAgent(sandbox, "server", `${HOSTS.web3}:7946`);
      await eventually(
        `the worker lists the server at its new address: ${worker.stdout}`,
        PATIENCE_MS,
        async () => {
          return new RegExp(`^server +${HOSTS.web3}:7946 +alive`, "m").test(
            await membersAt(sandbox, HOSTS.web2),
          );
        },
      );
    }),
});

Deno.test({
  name: "e2e: SRV records are found although Deno does not know an option in resolv.conf",
  ignore: IGNORED,
  fn: () =>
    withDns(async (sandbox, setRecords) => {
      await setRecords({
        "_serf._tcp.test SRV": [{ priority: 1, weight: 1, port: 7001, target: "web2.test" }],
        "web2.test A": [HOSTS.web2],
      });
      const two = startAgent(sandbox, "web2", `${HOSTS.web2}:7001`);
      ok(await two.until("Log data will now stream"), two.stdout);
      // Deno now reads no timeout from the file either, so an attempt can end before a slow server has answered.
      const join = "-retry-join=_serf._tcp.test -retry-interval=1s";
      const one = startAgent(sandbox, "web1", `${HOSTS.web1}:7946`, join);
      ok(await one.until("Synced with 1 initial agents"), one.stdout);
    }, "options edns0 no-aaaa"),
});
