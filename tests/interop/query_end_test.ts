/**
 * The end of queries, and long responses, in a cluster of two HashiCorp agents and two of ours. Each query names its
 * recipients. So it is also sent to them directly, and gossip cannot miss one.
 */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { programOf, testMixed } from "../support/mixed_cluster.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";

const NAMES = ["h1", "h2", "o1", "o2"];
const EACH = NAMES.map((name) => `-node=${name}`);
const LONG_BYTES = 50_000;

testMixed(
  "interop: a query ends before its timeout if HashiCorp's agents respond, and ours respond or decline",
  { network: "127.0.81" },
  async (cluster) => {
    await cluster.form(NAMES, (name) => name === "o2" ? [] : ["-event-handler=query:load=echo up"]);
    // If the query did not end early, the test would take as long as the timeout.
    const { code, stdout, stderr } = await cluster.by(
      "ours",
      "o1",
      "query",
      "-timeout=5m",
      "-all",
      ...EACH,
      "load",
    );
    equal(code, 1);
    equal(stderr, "No response from o2\n");
    ok(stdout.endsWith("Total Acks: 4\nTotal Responses: 3\n"), stdout);

    const without = await cluster.by("ours", "o1", "query", "-timeout=1s", "-all", ...EACH, "unknown");
    equal(without.code, 1);
    match(without.stderr, /^No response from (?=.*h1)(?=.*h2)(?=.*o1)(?=.*o2).*\n$/);
  },
);

testMixed(
  "interop: HashiCorp's agents get no declines and no long responses",
  { network: "127.0.82" },
  async (cluster) => {
    const handler = `-event-handler=query:long=head -c ${LONG_BYTES} /dev/zero | tr '\\0' x`;
    await cluster.form(NAMES, (name) => name.startsWith("o") ? [handler] : []);
    const ask = (at: string, name: string) =>
      eventually(`both acknowledge ${name}`, PATIENCE_MS, async () => {
        // At HashiCorp's agent, a query lasts until its timeout. At ours, it ends with the last response.
        const args = ["-format=json", `-timeout=${at === "h1" ? "2s" : "1m"}`, "-node=o1", "-node=o2", name];
        // On a busy machine, HashiCorp's command can lose the last response of a query that ends early.
        const { stdout } = await cluster.by(programOf(at), at, "query", ...args);
        const { Acks, Responses } = JSON.parse(stdout) as {
          Acks: string[] | null;
          Responses: Record<string, string>;
        };
        return `${Acks?.sort()}` === "o1,o2" && Responses;
      });
    deepEqual(await ask("h1", "unknown"), {});
    await eventually("o1 refuses its response", PATIENCE_MS, async () => {
      deepEqual(await ask("h1", "long"), {});
      return cluster.agent("o1").output.includes("response exceeds limit of 1024 bytes");
    });
    const long = "x".repeat(LONG_BYTES);
    deepEqual(await ask("o1", "long"), { o1: long, o2: long });
  },
);
