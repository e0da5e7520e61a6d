/** With `net.ipv6.bindv6only=1`, a socket at `::` can be bound although another process has the IPv4 port. */
import { OURS } from "../lab/binaries.ts";
import { equal, match, ok, rejects } from "../support/assert.ts";
import { MemberProgram, type Runtime, RUNTIMES } from "../support/member_runtimes.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const RUNNING = "Log data will now stream in";
const FREE_PORTS = "-bind=127.0.0.1:0 -advertise=127.0.0.1 -rpc-addr=127.0.0.1:0";

function testIpv6Only(name: string, body: (sandbox: Sandbox) => Promise<void>): void {
  Deno.test({
    name: `e2e: with bindv6only=1, ${name}`,
    ignore: OURS === undefined || !CAN_SANDBOX,
    async fn() {
      await using sandbox = await Sandbox.create(OURS!);
      equal(await sandbox.run("sysctl net.ipv6.bindv6only=1").ended(), 0);
      await body(sandbox);
    },
  });
}

async function startAgent(sandbox: Sandbox, flags: string): Promise<void> {
  const agent = sandbox.run(`set -f; exec serf agent ${FREE_PORTS} ${flags}`);
  ok(await agent.until(RUNNING), agent.stdout);
}

testIpv6Only("an agent does not start on a port that is in use for IPv4", async (sandbox) => {
  const services = ["-rpc-addr=0.0.0.0:7373", "-http-addr=0.0.0.0:7380", "-dns-addr=0.0.0.0:8600"];
  await startAgent(sandbox, `-bind=127.0.0.1:7946 ${services.join(" ")}`);
  for (const flag of [...services, "-bind=0.0.0.0:7946", "-bind=[::]:7946"]) {
    const second = sandbox.run(`set -f; exec serf agent ${FREE_PORTS} ${flag}`);
    equal(await second.until(RUNNING), false, flag);
    equal(await second.ended(), 1, flag);
    match(second.stdout, /listen tcp 0\.0\.0\.0:\d+: bind: address already in use/);
  }
  // For these services, `[::]` means IPv6 only.
  await startAgent(sandbox, services.join(" ").replaceAll("0.0.0.0", "[::]"));
});

testIpv6Only("a member does not start on a port that is in use for IPv4", async (sandbox) => {
  await using program = await MemberProgram.bundle();
  await startAgent(sandbox, "-bind=127.0.0.1:7946");
  const udp = `Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 7947 }).receive()`;
  ok(
    await sandbox.run(`${Deno.execPath()} eval --unstable-net '${udp}; console.log("bound")'`).until("bound"),
  );
  for (const runtime of Object.keys(RUNTIMES) as Runtime[]) {
    for (const [bind, network] of [["0.0.0.0:7946", "tcp"], ["[::]:7947", "udp"]]) {
      await rejects(
        program.start(runtime, { bind, advertise: "127.0.0.1" }, sandbox.inNetwork),
        new RegExp(`listen ${network} \\S+: bind: address already in use`),
        `${runtime} at ${bind}`,
      );
    }
  }
});
