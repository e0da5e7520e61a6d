import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { NodeState, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { NodeTable } from "../../../../lib/memberlist/state/node_table.ts";

function tableOf(count: number, seed = 1): { table: NodeTable; nodes: NodeState[] } {
  const table = new NodeTable(new SeededRandom(seed));
  const nodes = Array.from({ length: count }, (_, i) => makeNode(`n${i}`));
  for (const node of nodes) table.add(node);
  return { table, nodes };
}

function makeNode(name: string, status: NodeStatus = NodeStatus.alive): NodeState {
  return new NodeState(name, Address.fromHost("127.0.0.1", 7946), status, 0);
}

Deno.test("NodeTable.add() inserts nodes at a random place of the probe order", () => {
  const places = [0, 0, 0, 0, 0];
  const random = new SeededRandom(3);
  for (let run = 0; run < 5000; run++) {
    const table = new NodeTable(random);
    for (let i = 0; i < 5; i++) table.add(makeNode(`n${i}`));
    places[table.nodes.findIndex(({ name }) => name === "n4")]!++;
  }
  for (const count of places) ok(Math.abs(count - 1000) < 150, `${places}`);
});

Deno.test("NodeTable.get() finds nodes by name", () => {
  const { table, nodes } = tableOf(10);
  equal(table.size, 10);
  for (const node of nodes) equal(table.get(node.name), node);
  equal(table.get("other"), undefined);
  deepEqual([...table.nodes].map(({ name }) => name).sort(), nodes.map(({ name }) => name).sort());
});

Deno.test("NodeTable.change() replaces the record, and leaves earlier records as they were", () => {
  const { table, nodes } = tableOf(3);
  const old = nodes[1]!;
  const answered = table.change(old, { hasAnswered: true });
  // The second change also begins with the old record. It must not undo the first one.
  const suspect = table.change(old, { status: NodeStatus.suspect, statusChangeMs: 7, incarnation: 4 });
  deepEqual([old.hasAnswered, old.status, old.incarnation], [false, NodeStatus.alive, 0]);
  deepEqual([answered.hasAnswered, answered.status], [true, NodeStatus.alive]);
  deepEqual([suspect.hasAnswered, suspect.status, suspect.statusChangeMs], [true, NodeStatus.suspect, 7]);
  equal(table.get("n1"), suspect);
  ok(table.nodes.includes(suspect) && !table.nodes.includes(old));
});

Deno.test("NodeTable.change() changes the record of the local node in place", () => {
  const { table } = tableOf(3);
  const local = makeNode("me");
  table.addLocal(local);
  equal(table.change(local, { status: NodeStatus.left }), local);
  equal(local.status, NodeStatus.left);
  equal(table.countOf(NodeStatus.left), 1);
});

Deno.test("NodeTable.change() has no effect on a node that was removed", () => {
  const { table, nodes } = tableOf(3);
  const gone = nodes[1]!;
  table.removeWhere((node) => node === gone);
  equal(table.change(gone, { status: NodeStatus.left }), gone);
  equal(gone.status, NodeStatus.alive);
  deepEqual([table.size, table.aliveCount, table.get("n1")], [2, 2, undefined]);
});

Deno.test("NodeTable updates its counts when nodes change or are removed", () => {
  const { table, nodes } = tableOf(4);
  table.setStatus(nodes[0]!, NodeStatus.suspect, 1);
  table.setStatus(nodes[1]!, NodeStatus.dead, 1);
  table.setStatus(nodes[2]!, NodeStatus.left, 1);
  deepEqual([0, 1, 2, 3].map((status) => table.countOf(status as NodeStatus)), [1, 1, 1, 1]);
  equal(table.aliveCount, 2);
  equal(table.removeWhere((node) => node.status >= NodeStatus.dead), 2);
  deepEqual([0, 1, 2, 3].map((status) => table.countOf(status as NodeStatus)), [1, 1, 0, 0]);
  equal(table.size, 2);
  equal(table.get("n1"), undefined);
  equal(table.removeWhere(() => false), 0);
});

Deno.test("NodeTable.sample() returns all accepted nodes if there are fewer than k", () => {
  const { table, nodes } = tableOf(6);
  for (let i = 0; i < 50; i++) {
    const picked = table.sample(3, (node) => node === nodes[2] || node === nodes[5]);
    deepEqual(picked.map(({ name }) => name).sort(), ["n2", "n5"]);
  }
});

Deno.test("NodeTable.sample() returns k different nodes, each equally often", () => {
  const { table, nodes } = tableOf(10);
  const times = new Map<NodeState, number>();
  for (let i = 0; i < 5000; i++) {
    const picked = table.sample(3, (node) => node !== nodes[0]);
    equal(new Set(picked).size, 3);
    for (const node of picked) times.set(node, (times.get(node) ?? 0) + 1);
  }
  equal(times.get(nodes[0]!), undefined);
  for (const node of nodes.slice(1)) ok(Math.abs(times.get(node)! - 5000 / 3) < 200, `${times.get(node)}`);
});

Deno.test("NodeTable.sample() does not change the probe order", () => {
  const { table } = tableOf(20);
  const before = [...table.nodes];
  table.sample(5, () => true);
  deepEqual([...table.nodes], before);
});

Deno.test("NodeTable.shuffle() keeps the nodes and changes their order", () => {
  const { table } = tableOf(50);
  const before = [...table.nodes];
  table.shuffle();
  ok(table.nodes.some((node, i) => node !== before[i]));
  equal(new Set(table.nodes).size, 50);
});
