/** The tests that every Transport must pass for streams that stay open after their exchange. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import type { ContractTransport, Register, TransportWorld } from "./transport_contract.ts";
import { framed, Holder, Outcome, start } from "./transport_fakes.ts";

/** The deadline of an exchange. */
const DEADLINE_MS = 300;

/** Two endpoints after an exchange. The stream was held at the ends that `held` names. */
interface Pair {
  readonly opener: ContractTransport;
  readonly peer: ContractTransport;
  readonly atOpener: Holder;
  readonly atPeer: Holder;
}

async function exchange(world: TransportWorld, held: "both" | "opener" | "peer"): Promise<Pair> {
  const a = await start(world);
  const b = await start(world);
  const atOpener = new Holder();
  const atPeer = new Holder();
  const outcome = new Outcome(true, held === "peer" ? undefined : atOpener);
  if (held !== "opener") b.sink.holder = atPeer;
  b.sink.answer = () => framed(Uint8Array.of(2));
  a.transport.openExchange(b.address, framed(Uint8Array.of(1)), DEADLINE_MS, outcome);
  await world.until(() => outcome.count === 1);
  deepEqual(outcome.reply, framed(Uint8Array.of(2)), outcome.error?.message);
  return { opener: a.transport, peer: b.transport, atOpener, atPeer };
}

/** Registers these tests. */
export function idleStreamContract(test: Register): void {
  test("an idle stream stays open after the exchange's deadline", async (world) => {
    const { atOpener, atPeer } = await exchange(world, "both");
    await world.pass(60_000);
    deepEqual([atOpener.ends, atPeer.ends], [[], []]);
  });

  for (const closing of ["opener", "peer"] as const) {
    const ends = (pair: Pair) =>
      closing === "opener" ? [pair.atOpener, pair.atPeer] as const : [pair.atPeer, pair.atOpener] as const;

    test(`the ${closing} closes an idle stream: the other end receives a goodbye`, async (world) => {
      const [near, far] = ends(await exchange(world, "both"));
      near.stream!.close();
      near.stream!.close();
      deepEqual(far.ends, []);
      await world.until(() => far.ends.length > 0);
      far.stream!.close();
      await world.pass(50);
      deepEqual([near.ends, far.ends], [[], [true]]);
    });

    test(`the ${closing}'s process exits: the other end is notified without a goodbye`, async (world) => {
      const pair = await exchange(world, "both");
      const [near, far] = ends(pair);
      pair[closing].close();
      near.stream!.close();
      await world.until(() => far.ends.length > 0);
      await world.pass(50);
      deepEqual([near.ends, far.ends], [[], [false]]);
    });

    test(`the ${closing} closes its idle streams and exits: the other end receives a goodbye`, async (world) => {
      const pair = await exchange(world, "both");
      const [near, far] = ends(pair);
      near.stream!.close();
      pair[closing].close();
      await world.until(() => far.ends.length > 0);
      deepEqual([near.ends, far.ends], [[], [true]]);
    });

    test(`only the ${closing} keeps the stream open: it is notified of the stream's end, without a goodbye`, async (world) => {
      const [near, far] = ends(await exchange(world, closing));
      await world.until(() => near.ends.length > 0);
      await world.pass(50);
      deepEqual([near.ends, far.ends], [[false], []]);
    });
  }

  test("both ends close an idle stream at the same time: neither is notified", async (world) => {
    const { atOpener, atPeer } = await exchange(world, "both");
    atOpener.stream!.close();
    atPeer.stream!.close();
    await world.pass(50);
    deepEqual([atOpener.ends, atPeer.ends], [[], []]);
  });

  test("the peer's idle stream ends when the opener refuses its incomplete reply", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const atPeer = b.sink.holder = new Holder();
    b.sink.answer = () => framed(new Uint8Array(100)).slice(0, 50);
    const outcome = new Outcome();
    a.transport.openExchange(b.address, framed(Uint8Array.of(1)), DEADLINE_MS, outcome);
    await world.pass(DEADLINE_MS);
    await world.until(() => atPeer.ends.length > 0 && outcome.count === 1);
    deepEqual(atPeer.ends, [false]);
    equal(outcome.count, 1);
    ok(outcome.error !== undefined);
  });

  test("a peer that keeps a stream open but sends no reply is notified of the stream's end", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const atPeer = b.sink.holder = new Holder();
    const outcome = new Outcome();
    a.transport.openExchange(b.address, framed(Uint8Array.of(1)), 2000, outcome);
    await world.until(() => atPeer.ends.length > 0 && outcome.count === 1);
    deepEqual([atPeer.ends, outcome.reply], [[false], null]);
  });
}
