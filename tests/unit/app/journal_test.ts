import { parseApp } from "../../../lib/app/app.ts";
import { failedRun, serveLogs } from "../../../lib/app/journal.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";

const V1 = "serf: starting v1 in /versions/1/app";
const V2 = "serf: starting v2 in /versions/2/app";
const EXIT = "serf: exited with code 1";

function explained(texts: string[], ageS = 1): string[] {
  return failedRun(texts.map((text) => ({ atUs: 0, process: "web", text })), ageS * 1e6).map(({ text }) =>
    text
  );
}

Deno.test("`explain` shows the output of one start of the current version, and prefers one that just failed", () => {
  deepEqual(explained([V1, "old", V2, "a", EXIT, V2, "b", EXIT]), [V2, "b", EXIT]);
  deepEqual(explained([V2, "error", EXIT, V2, "booting"]), [V2, "error", EXIT]);
  deepEqual(explained(["the end of a long trace", EXIT, V2]), ["the end of a long trace", EXIT]);
  deepEqual(explained([V2, "error", EXIT, V2, "hangs"], 60), [V2, "hangs"]);
  deepEqual(explained([V1, "error", EXIT, V2, "hangs"]), [V2, "hangs"]);
  deepEqual(explained([V2, "stopped", V2, "hangs"]), [V2, "hangs"]);
  deepEqual(explained(["GET /", "GET /"]), ["GET /", "GET /"]);
  deepEqual(explained([]), []);
});

async function serve(request, messages, clock = { nowMs: () => 0 }) {
  const entries = messages.map((MESSAGE, index) =>
    JSON.stringify({ MESSAGE, _SYSTEMD_UNIT: "shop-web.service", __REALTIME_TIMESTAMP: `${index}` })
  );
  const result = { command: "", response: "" };
  const runScript = (command, { onOutput }) => {
    result.command = command;
    const ordered = command.includes("--reverse") ? entries.toReversed() : entries;
    const bytes = new TextEncoder().encode(["A journal file is damaged", ...ordered, ""].join("\n"));
    for (let at = 0; at < bytes.length; at += 101) onOutput(bytes.subarray(at, at + 101));
    return Promise.resolve({});
  };
  const caller = { request: () => Promise.resolve(request), say: (line) => result.response += line };
  await serveLogs(parseApp("shop", ["web=80", "worker"]), caller, { runScript, clock });
  return result;
}

Deno.test("the `logs` step reads only its own application's units, whatever the request contains", async () => {
  const { command } = await serve({ process: "", count: 1e9 }, []);
  match(command, /--lines=1000 _SYSTEMD_UNIT=shop-web\.service _SYSTEMD_UNIT=shop-worker\.service$/);
  deepEqual(await serve({ process: "x + _PID=1", count: 1 }, ["secret"]), {
    command: "",
    response: '{"processes":["web","worker"],"lines":[],"isCut":false}',
  });
});

Deno.test("a log that is too long for a query response is cut down to its newest lines", async () => {
  const messages = [...Array(500).fill("\u00e9".repeat(100)), "x".repeat(48_000), [0x1b, 0x41]];
  const { response } = await serve({ process: "web", count: 1_000 }, messages);
  const { lines, isCut } = JSON.parse(response);
  ok(isCut && lines.length > 200 && new TextEncoder().encode(response).length < 60 * 1024);
  equal(lines.at(-2).text, `${"x".repeat(4_000)}...`);
  deepEqual(lines.at(-1), { atUs: 501, process: "web", text: "\x1bA" });
});

Deno.test("excluded lines do not count towards the line limit, and the -exclude text never reaches a shell", async () => {
  const colored = [...new TextEncoder().encode("GET \x1b[32m/health")];
  const messages = [
    "first",
    "s\u00e9cond",
    "third",
    ...Array(2_000).fill("GET /health"),
    colored,
    "a.c",
    "$(x) '",
  ];
  const request = {
    process: "web",
    count: 1_000,
    search: { exclude: ["GET /health", "$(x) '", "a.c", "th.rd"], count: 2 },
  };
  const { command, response } = await serve(request, messages);
  const { lines, isCut } = JSON.parse(response);
  deepEqual([lines.map(({ text }) => text), isCut], [["s\u00e9cond", "third"], false]);
  ok(!/health|\$/.test(command), command);

  let nowMs = 0;
  const late = await serve(request, messages, { nowMs: () => nowMs += 100 });
  deepEqual(JSON.parse(late.response), { processes: ["web", "worker"], lines: [], isCut: true });
});
