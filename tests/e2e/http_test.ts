/** The HTTP server of the compiled agent: readiness, the token, and requests that pages of other sites cause. */
import { eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { equal, ok } from "../support/assert.ts";
import { testOurs } from "../lab/binaries.ts";

const NET = "127.0.72";
const PORT = 7380;

testOurs(
  "e2e: HTTP: an agent is ready after it has joined, and until all other members have failed",
  (ours) =>
    withAgents(async (start) => {
      const shared = { binary: ours, args: ["-profile=local"] };
      const args = [
        `-http-addr=${NET}.71:${PORT}`,
        `-retry-join=${NET}.72`,
        "-retry-interval=1s",
        "-profile=local",
      ];
      await start({ ...shared, name: "late", host: `${NET}.71`, args });
      const readiness = async () => {
        const response = await fetch(`http://${NET}.71:${PORT}/readyz`);
        return `${response.status} ${await response.text()}`;
      };
      equal(await readiness(), "503 The agent has not joined its cluster yet.\n");
      const first = await start({ ...shared, name: "first", host: `${NET}.72` });
      await eventually("it has joined", PATIENCE_MS, async () => await readiness() === "200 ok\n");
      await first.kill();
      await eventually("it is isolated", PATIENCE_MS, async () => {
        return await readiness() === "503 The agent is isolated: all other members have failed.\n";
      });
    }),
);

testOurs("e2e: HTTP: requests from other websites are refused", (ours) =>
  withAgents(async (start) => {
    const host = `${NET}.73`;
    const agent = await start({ binary: ours, name: "one", host, args: [`-http-addr=${host}:${PORT}`] });
    const statusOf = async (headers: string) => {
      const conn = await Deno.connect({ hostname: host, port: PORT });
      const request = `GET /v1/members HTTP/1.1\r\nConnection: close\r\n${headers}\r\n\r\n`;
      await conn.write(new TextEncoder().encode(request));
      return (await new Response(conn.readable).text()).slice(0, "HTTP/1.1 200".length);
    };
    equal(await statusOf(`Host: ${host}:${PORT}`), "HTTP/1.1 200");
    equal(await statusOf("Host: rebound.example.com"), "HTTP/1.1 403");
    equal(await statusOf(`Host: ${host}:${PORT}\r\nOrigin: http://example.com`), "HTTP/1.1 403");
    ok(!agent.output.includes("requires no token"), "a loopback address needs no warning");
  }));
