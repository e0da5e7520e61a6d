/** The recipe of docs/https.md for a single host: Caddy lets the requests wait during a restart. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { installing, pack, ROLLOUT, startStrictAgent, testHost } from "./app_hosts.ts";

const RESTARTS = 5;
const SERVER =
  `const server = require("http").createServer((_, response) => setTimeout(() => response.end(), 20));
server.listen(process.env.PORT, "127.0.0.1");
process.on("SIGTERM", () => server.close());`;
/** Four clients for each method send one request after another. At the end, it prints the counts. */
const LOAD = `const counts = { GET: { sent: 0, lost: 0 }, POST: { sent: 0, lost: 0 } };
async function client(method) {
  while (!require("fs").existsSync("/root/stop")) {
    const response = await fetch("http://127.0.0.1:8000", { method, body: method === "POST" ? "x" : undefined });
    await response.text();
    counts[method].sent++;
    if (!response.ok) counts[method].lost++;
  }
}
Promise.all(["GET", "POST"].flatMap((method) => [1, 2, 3, 4].map(() => client(method))))
  .then(() => console.log(JSON.stringify(counts)));`;

testHost(
  "a single host behind Caddy loses no GET request during a restart",
  installing("caddy nodejs"),
  restarts,
);

async function restarts(host: BootedDebian): Promise<void> {
  const { text } = codeBlocks(await readDocument("docs/https.md")).find(({ language }) =>
    language === "caddyfile"
  );
  await startStrictAgent(host, "serf init -access=group");
  await pack(host, { Procfile: "web: node server.js", "server.js": SERVER });
  await host.run(`set -e; serf app add shop web=127.0.0.1:8080/; ${ROLLOUT} shop v1
    printf %s ${quoted(text.replace("shop.example.com", "http://127.0.0.1:8000"))} >/etc/caddy/Caddyfile
    systemctl restart caddy`);
  await host.untilSucceeds("busybox wget -qO- http://127.0.0.1:8000");
  const load = host.run(`node -e ${quoted(LOAD)}`);
  try {
    for (let count = 0; count < RESTARTS; count++) {
      match(await host.run(`${ROLLOUT} shop v1`), /ok .* installed v1$/m);
    }
  } finally {
    await host.run("touch /root/stop");
  }
  const { GET, POST } = JSON.parse(await load);
  console.log(
    `In ${RESTARTS} restarts, Caddy has lost ${POST.lost} of ${POST.sent} POST and ${GET.lost} of ${GET.sent} GET requests`,
  );
  ok(GET.sent > 0);
  equal(GET.lost, 0);
}
