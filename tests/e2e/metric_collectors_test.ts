/** Metrics reach a collector whose host name has an IPv6 and an IPv4 address, whichever of them it listens on. */
import { OURS } from "../lab/binaries.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

/** Prints what it receives at the hosts in its arguments: statsd on port 8125, and statsite on port 8126. */
const COLLECTOR = `
  const print = (name, bytes) => console.log(new TextDecoder().decode(bytes).replace(/^/gm, name + " "));
  for (const hostname of Deno.args) {
    const udp = Deno.listenDatagram({ transport: "udp", hostname, port: 8125 });
    (async () => { for await (const [bytes] of udp) print("statsd", bytes); })();
    Deno.listen({ hostname, port: 8126 }).accept().then(async ({ readable }) => {
      for await (const bytes of readable) print("statsite", bytes);
    });
  }
  console.log("listening");`;

for (const hosts of ["127.0.0.1", "::1", "::", "127.0.0.1 ::1"]) {
  Deno.test({
    name: `e2e: a collector at ${hosts} gets each metric for localhost once`,
    ignore: OURS === undefined || !CAN_SANDBOX,
    async fn() {
      await using sandbox = await Sandbox.create(OURS!);
      const collector = sandbox.run(`exec ${Deno.execPath()} eval --unstable-net '${COLLECTOR}' ${hosts}`);
      ok(await collector.until("listening"), collector.stdout);
      const agent = sandbox.run(`
        printf '::1 localhost\\n127.0.0.1 localhost\\n' > /etc/hosts
        echo '{ "statsd_addr": "localhost:8125", "statsite_addr": "localhost:8126" }' > serf.json
        exec serf agent -bind=127.0.0.1 -config-file=serf.json`);
      ok(await agent.until("Log data will now stream in"), agent.stdout);
      const counts = (metric: string) =>
        ["statsd", "statsite"].map((name) =>
          collector.stdout.split(`${name} serf-agent.serf.${metric}:`).length - 1
        );
      for (const event of ["first", "last"]) {
        equal(await sandbox.run(`serf event ${event}`).ended(), 0);
        await eventually(
          `the event ${event} is counted`,
          PATIENCE_MS,
          () => !counts(`events.${event}`).includes(0),
        );
      }
      // The agent's own join is in its very first datagram.
      deepEqual(counts("member.join"), [1, 1]);
      deepEqual(counts("events.first"), [1, 1]);
    },
  });
}
