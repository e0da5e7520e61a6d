import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { BUDGET_LIMITS, type BudgetedClient, ClientBudget } from "../../../lib/rpc/client_budget.ts";
import { shareFiles } from "../../../lib/platform/process/open_files.ts";
import { RpcContext } from "../../../lib/rpc/rpc_context.ts";
import { command, Conversation, request, settle } from "../../support/rpc_conversation.ts";
import { FakeBackend, FakeClock, fakeMember } from "../../support/fakes/rpc_backend.ts";

const KIB = 1024;
const LIMITS = { softBytesMax: 400 * KIB, hardBytesMax: 1000 * KIB };

class Client implements BudgetedClient {
  bufferedBytes = 0;
  transferredBytes = 0;
  isDropped = false;
  isGuest = false;
  drop(): void {
    this.isDropped = true;
  }
}

function scene(count: number) {
  const clock = new FakeClock();
  const budget = new ClientBudget(clock, LIMITS);
  const clients = Array.from({ length: count }, () => new Client());
  const accounts = clients.map((client) => budget.open(client));
  const hold = (i: number, kib: number) => {
    clients[i]!.bufferedBytes = kib * KIB;
    accounts[i]!.update();
  };
  const dropped = () => clients.flatMap((client, i) => client.isDropped ? [i] : []);
  return { clock, budget, clients, accounts, hold, dropped };
}

Deno.test("ClientBudget checks no client below the soft limit", async () => {
  const { clock, budget, accounts, hold, dropped } = scene(3);
  hold(0, 100);
  hold(1, 300);
  hold(1, 200);
  hold(2, 100);
  await settle();
  equal(clock.timers.size, 0);
  equal(budget.totalBytes, 400 * KIB);
  equal(budget.clientCount, 3);
  accounts[1]!.close();
  accounts[1]!.close();
  equal(budget.clientCount, 2);
  equal(budget.totalBytes, 200 * KIB);
  deepEqual(dropped(), []);
});

Deno.test("ClientBudget drops stalled clients, the largest first, until it is below the soft limit", () => {
  const { clock, budget, clients, hold, dropped } = scene(5);
  hold(0, 100);
  hold(1, 300);
  hold(2, 200);
  hold(3, 260);
  hold(4, 64);
  equal(clock.timers.size, 1);
  clients[1]!.transferredBytes += 1;
  clock.expire();
  // The total is 924 KiB: 664 without client 3, 464 without 2, and 364 without 0. Client 1 is active, and 4
  // is small.
  deepEqual(dropped(), [0, 2, 3]);
  equal(budget.totalBytes, 364 * KIB);
  equal(clock.timers.size, 0);
});

Deno.test("ClientBudget does not drop clients that moved data since the previous check, and checks them again later", () => {
  const { clock, clients, hold, dropped } = scene(2);
  hold(0, 300);
  hold(1, 300);
  clients[0]!.bufferedBytes = 150 * KIB;
  clients[0]!.transferredBytes = clients[1]!.transferredBytes = 9;
  clock.expire();
  equal(clock.timers.size, 1);
  deepEqual(dropped(), []);
  clients[0]!.transferredBytes = 10;
  clock.expire();
  deepEqual(dropped(), [1]);
  equal(clock.timers.size, 0);
});

Deno.test("ClientBudget drops the largest client above the hard limit, even if it is active, but not during the call", async () => {
  const { clients, hold, dropped } = scene(4);
  hold(0, 300);
  hold(1, 400);
  hold(2, 299);
  clients[1]!.transferredBytes = 1;
  hold(3, 2);
  deepEqual(dropped(), []);
  await undefined;
  deepEqual(dropped(), [1]);
});

Deno.test("ClientBudget: small clients of a full server cannot exceed the hard limit", () => {
  // Clients with less than 64 KiB are not dropped. So all of them together must stay below the hard limit.
  ok(shareFiles(Infinity).rpcClients * 64 * KIB <= BUDGET_LIMITS.hardBytesMax);
});

/** Creates clients of one server that request 1500 members and read nothing. */
async function stalledClients(count: number, limits = LIMITS) {
  const backend = new FakeBackend();
  backend.list = Array.from({ length: 1500 }, (_, i) => fakeMember(`node-${i}`));
  const clock = new FakeClock();
  const context = new RpcContext(backend, clock, AccessTokens.of(""), limits);
  const talks: Conversation[] = [];
  for (let i = 0; i < count; i++) {
    const talk = await Conversation.begun("", backend, context);
    talk.connection.isFetching = false;
    talks.push(talk);
    await talk.say(request("members", 2));
  }
  return { backend, clock, context, talks };
}

Deno.test("RpcSession: clients that read nothing are dropped when the total is too large", async () => {
  const { backend, clock, context, talks } = await stalledClients(3);
  equal(context.counters.clientsDropped, 0);
  const held = talks[0]!.session.bufferedBytes;
  ok(held > 150 * KIB && held < 200 * KIB, `${held}`);
  talks[1]!.connection.fetch();
  talks[1]!.connection.isFetching = true;
  clock.expire();
  await settle();
  // Two stalled clients use 350 KiB, which is below the soft limit.
  equal(context.counters.clientsDropped, 0);
  const further = await Conversation.begun("", backend, context);
  further.connection.isFetching = false;
  await further.say(request("members", 2));
  clock.expire();
  await settle();
  deepEqual([...talks, further].map(({ connection }) => connection.isClosed), [true, false, false, false]);
  equal(context.counters.clientsDropped, 1);
  const lines = backend.lines.filter((line) => line.includes("Dropping client"));
  equal(lines.length, 1);
  match(
    lines[0]!,
    new RegExp(
      `\\[WARN\\] agent\\.ipc: Dropping client: 127\\.0\\.0\\.1:50000: it is using ${held} bytes ` +
        "of buffers, and the total for all clients is over the limit$",
    ),
  );
  await talks[0]!.ended;
  for (const talk of [...talks.slice(1), further]) talk.session.close();
  equal(context.budget.totalBytes, 0);
});

Deno.test("RpcSession: queued records and incomplete requests count towards the limit of all clients", async () => {
  const context = new RpcContext(new FakeBackend(), new FakeClock(), AccessTokens.of(""), LIMITS);
  const talk = await Conversation.begun("", new FakeBackend(), context);
  const big = command("join", 2, { addresses: ["x".repeat(300 * KIB)], replay: false });
  await talk.say(big.subarray(0, 200 * KIB));
  ok(talk.session.bufferedBytes >= 200 * KIB);
  equal(context.budget.totalBytes, talk.session.bufferedBytes);
  equal(talk.session.transferredBytes > 200 * KIB, true);
  await talk.say(big.subarray(200 * KIB));
  equal(context.budget.totalBytes, 0);

  talk.connection.isFetching = false;
  const source = { seq: 5, queued: 0, isStopped: false };
  for (let i = 0; i < 8; i++) talk.session.outbox.offer(source, new Uint8Array(100 * KIB));
  await settle();
  const held = talk.session.bufferedBytes;
  ok(held >= 800 * KIB, `${held}`);
  equal(context.budget.totalBytes, held);
  talk.session.close();
  equal(context.budget.totalBytes, 0);
});

Deno.test("RpcSession: above the hard limit, the largest clients are dropped at once", async () => {
  const { backend, context, talks } = await stalledClients(7);
  equal(context.counters.clientsDropped, 2);
  equal(talks.filter(({ connection }) => connection.isClosed).length, 2);
  ok(context.budget.totalBytes <= LIMITS.hardBytesMax);
  const healthy = await Conversation.begun("", backend, context);
  ok((await healthy.say(request("stats", 9))).length > 0);
});

Deno.test("ClientBudget drops guests before a client with a token that holds more", async () => {
  const { clients, hold, dropped } = scene(4);
  for (const client of clients.slice(1)) client.isGuest = true;
  hold(0, 600);
  hold(1, 200);
  hold(2, 300);
  await settle();
  deepEqual(dropped(), [2]);
});
