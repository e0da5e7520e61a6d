import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { shuffle } from "../../../lib/base/sampling.ts";
import { byRank, withId } from "../../../lib/deploy/model/sends.ts";
import { Secrets } from "../../../lib/deploy/secrets/choice.ts";
import { SendLog } from "../../../lib/deploy/secrets/send_log.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { ExtraFile } from "../../../lib/support/extra_file.ts";
import { deepEqual, equal } from "../../support/assert.ts";

function send(stamp: number, key: string, changes = {}) {
  const sender = { by: "ci", from: "lb", atMs: 0 };
  const order = { rank: stamp, stamp, requested: stamp };
  return withId({
    file: ".env",
    key,
    to: {},
    ...order,
    kind: "rotation",
    ...sender,
    isOk: true,
    undone: [],
    ...changes,
  });
}

function open(disk = new SimDisk(), used = new Set()) {
  const extras = new ExtraFile(disk.open(), new SimClock(), { log() {} });
  return { extras, log: new SendLog(extras, () => used) };
}

const keysIn = (log: SendLog) => log.of("shop").sort(byRank).map(({ key }) => key).join(" ");

Deno.test("members that hear the same facts in any order choose the same secret", () => {
  const [old, left, right] = [send(1, "old"), send(2, "left"), send(2, "right")];
  const facts = [old, left, right].flatMap((each) => [each, { ...each, isOk: false }]);
  facts.push(...[left, right].map((each) => ({ ...each, isOk: false, undone: [{ nodes: ["b"] }] })));
  const hosts = ["a", "b"].map((name) => ({ name, groups: new Set(), runs: [], copies: [] }));
  const choices = new Set();
  for (let seed = 0; seed < 50; seed++) {
    const { log } = open();
    shuffle(facts, new SeededRandom(seed));
    for (const fact of facts) log.add("shop", [fact]);
    const secrets = new Secrets(log.of("shop"), hosts);
    choices.add(hosts.map((host) => secrets.sendOf(host, ".env").key).join(" "));
  }
  deepEqual([...choices], [`${[left, right].sort(byRank)[1].key} old`]);
});

Deno.test("the log drops replaced sends, but keeps other groups' and those that this host has used", async () => {
  const disk = new SimDisk();
  const first = send(1, "k1");
  const { log, extras } = open(disk, new Set([first.id]));
  log.add("shop", [first, send(2, "own", { to: { nodes: ["b"] } })]);
  for (let stamp = 3; stamp <= 50; stamp++) log.add("shop", [send(stamp, `k${stamp}`)]);
  equal(keysIn(log), "k1 own k47 k48 k49 k50");
  await extras.save();
  equal(keysIn(open(disk).log), keysIn(log));
});

Deno.test("failed and undone sends never push out the one that hosts still use", () => {
  const { log } = open();
  log.add("shop", [send(1, "good")]);
  for (let stamp = 2; stamp <= 50; stamp++) {
    log.add("shop", [send(stamp, `k${stamp}`, stamp % 2 ? { isOk: false } : { undone: [{}] })]);
  }
  const host = { name: "a", groups: new Set(), runs: [], copies: [] };
  equal(new Secrets(log.of("shop"), [host]).sendOf(host, ".env").key, "good");
});

Deno.test("the log ignores a send that is too long or has no valid file name", () => {
  const { log } = open();
  log.add("shop", [send(1, "a", { file: "../x" }), send(2, "b", { by: "x".repeat(30_000) }), send(3, "c")]);
  equal(keysIn(log), "c");
});
