/**
 * `load.js LOAD HOST...` connects a client to each chat server, sends lines, and prints what has arrived as JSON.
 * servers.ts describes the load and the result.
 */
import { randomBytes } from "node:crypto";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { io } from "socket.io-client";

/** A line is lost if nothing has arrived for this time. */
const QUIET_MS = 15_000;
const START_MS = 60_000;

const [load, ...hosts] = process.argv.slice(2);
const { perSecond, bytes, senders, seconds } = JSON.parse(load);
const total = perSecond * seconds;
const clients = hosts.map((host) => io(`http://${host}:8080`, { transports: ["websocket"] }));
const result = { deliveries: total * clients.length, repeated: 0, reordered: 0, delaysMs: [] };
let missing = result.deliveries;
let lastMs = 0;

/** Waits until each client hears all others. The servers can still be joining. */
async function meet() {
  const heard = new Set();
  clients.forEach((client, to) => client.on("chat", ({ from }) => from >= 0 && heard.add(`${from} ${to}`)));
  while (heard.size < clients.length ** 2) {
    if (performance.now() > START_MS) throw new Error(`only these pairs hear each other: ${[...heard]}`);
    clients.forEach((client, from) => client.connected && client.emit("chat", { from }));
    await sleep(200);
  }
  clients.forEach((client) => client.off("chat"));
}

function count(client, receiver) {
  const seen = new Set();
  const highest = new Array(senders).fill(-1);
  client.on("chat", (line) => {
    if (typeof line !== "string" || line.length !== bytes) return;
    lastMs = performance.now();
    const [number, sentMs] = line.split(" ", 2).map(Number);
    const sender = number % senders;
    if (seen.has(number)) return result.repeated++;
    seen.add(number);
    missing--;
    if (number < highest[sender]) result.reordered++;
    else highest[sender] = number;
    // The lines of the client's own server do not pass the network.
    if (sender !== receiver) result.delaysMs.push(lastMs - sentMs);
  });
}

async function send() {
  const startMs = performance.now();
  for (let number = 0; number < total; number++) {
    const waitMs = startMs + number * 1000 / perSecond - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    // Random text, so that compression gains little.
    const line = `${number} ${performance.now().toFixed(2)} ${randomBytes(bytes).toString("base64")}`;
    clients[number % senders].emit("chat", line.slice(0, bytes));
  }
}

await meet();
clients.forEach(count);
await send();
lastMs = performance.now();
while (missing > 0 && performance.now() - lastMs < QUIET_MS) await sleep(50);
console.log(JSON.stringify({ ...result, lost: missing }));
clients.forEach((client) => client.close());
