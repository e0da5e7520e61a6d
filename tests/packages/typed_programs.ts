/** The types of the installed package, in the compilers and settings that users have. None uses `skipLibCheck`. */
import { equal } from "../support/assert.ts";
import { run } from "./project.ts";

const TYPED = `import { type ClusterEvent, Member, type MemberOptions } from "serf-agent";
import { TestNetwork } from "serf-agent/testing";
const options: MemberOptions = { name: "a" };
export const network: TestNetwork = new TestNetwork();
export const start = async (): Promise<Member> => await Member.start(options);
export async function first(member: Member): Promise<ClusterEvent["type"] | undefined> {
  for await (const event of member.events()) return event.type;
  // @ts-expect-error: a payload is no number
  await member.emit("x", 1);
  return undefined;
}
export const fake: Pick<Member, "setTags"> = { setTags: async (_, options) => void options?.signal };
// @ts-expect-error: a signal belongs into an object
export const bare = (member: Member, signal: { aborted: boolean }) => member.join([], signal);
`;

/** A program and its fake cluster, written for the released commit 783bbd45. Do not adapt it to later types. */
const RELEASED = `import { Client, Member } from "serf-agent";
import type { Answer, Cluster, ClusterEvent, Log, MemberInfo, QueryOptions, Question, Reply } from "serf-agent";
import { TestNetwork } from "serf-agent/testing";

const bytes = (payload?: string | Uint8Array): Uint8Array => typeof payload === "object" ? payload : new Uint8Array();

export class FakeCluster implements Cluster {
  list: MemberInfo[] = [{ name: "a", host: "127.0.0.1", port: 7946, tags: {}, status: "alive" }];
  sent: ClusterEvent[] = [];
  answers = new Map<string, (question: Question) => Reply | Promise<Reply>>();
  async members() { return this.list; }
  async *events(): AsyncIterableIterator<ClusterEvent> {
    yield { type: "members", members: this.list, afterGap: false };
    yield* this.sent;
  }
  async emit(name: string, payload?: string | Uint8Array) {
    this.sent.push({ type: "user", name, payload: bytes(payload), text: "" });
  }
  async *query(name: string, payload?: string | Uint8Array, _?: QueryOptions): AsyncIterableIterator<Answer> {
    const reply = await this.answers.get(name)?.({ name, payload: bytes(payload), text: "" });
    if (reply !== undefined) yield { from: "a", payload: bytes(reply), text: "" };
  }
  answer(name: string, answer: (question: Question) => Reply | Promise<Reply>) {
    this.answers.set(name, answer);
    return () => void this.answers.delete(name);
  }
  async setTags(_: Readonly<Record<string, string>>) {}
  close() {}
}

function describe(event: ClusterEvent): string {
  switch (event.type) {
    case "members": return event.members.map(({ name }) => name).sort().join();
    case "user": return event.text;
    case "member-join": case "member-update": case "member-leave": case "member-failed": case "member-reap":
      return event.member.name;
  }
}

async function first(cluster: Cluster): Promise<string | undefined> {
  for await (const event of cluster.events()) return describe(event);
}

const log: Log = (_level: "info" | "warn" | "error", _text: string) => {};
export const real = async (): Promise<Cluster[]> => [await Member.start({ log }), await Client.connect({})];

export const asCallbacks = (member: Member, client: Client, cluster: Cluster, tags: { a: string }[]) => [
  [["10.0.0.1"]].map(member.join.bind(member)),
  tags.map(member.setTags.bind(member)), ["a"].map(member.emit.bind(member, "x")),
  tags.map(client.setTags.bind(client)), ["a"].map(client.emit.bind(client, "x")),
  tags.map(cluster.setTags.bind(cluster)), ["a"].map(cluster.emit.bind(cluster, "x")),
];

export const withSignal = (inner: Cluster, signal: AbortSignal): Pick<Cluster, "emit" | "setTags"> => ({
  emit: (name, payload, options) => inner.emit(name, payload, { signal, ...options }),
  setTags: (tags, options) => inner.setTags(tags, { signal, ...options }),
});

export async function main(): Promise<string> {
  const [member] = await new TestNetwork({ seed: 1 }).start("b", { name: "c", tags: { role: "web" } });
  await Promise.all(["a", "b"].map(member.emit.bind(member, "x")));
  return [await first(new FakeCluster()), await first(member)].join(" ");
}
`;

/** A class with private fields is the same type only if both files see the same declaration. */
const MIXED = `import type { Member } from "serf-agent";
import { start } from "./required.cjs";
export const member: Promise<Member> = start();
`;

/** Without the types of Node.js and of the web, the package must bring all that it needs. */
const BARE = { strict: true, target: "es2022", lib: ["es2022"], types: [], skipDefaultLibCheck: true };

async function compile(folder: string, version: string, options: object, ...files: string[]): Promise<void> {
  await Deno.writeTextFile(`${folder}/tsc.json`, JSON.stringify({ compilerOptions: options, files }));
  const tsc = ["run", "-A", "--node-modules-dir=none", `npm:typescript@${version}/tsc`];
  await run(folder, Deno.execPath(), ...tsc, "--project", "tsc.json");
}

export async function writeTypedPrograms(folder: string): Promise<void> {
  const files = { "typed.ts": TYPED, "released.ts": RELEASED, "required.cts": TYPED, "imported.mts": MIXED };
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(`${folder}/${name}`, text);
}

/** Before 5.7, `Uint8Array` has no type parameter. Before 5.2, there is no `Symbol.asyncDispose`. */
export async function testOldTypeScript(folder: string): Promise<void> {
  await compile(folder, "5.0.4", { ...BARE, module: "commonjs", outDir: "out" }, "typed.ts", "released.ts");
  await Deno.writeTextFile(`${folder}/out/package.json`, "{}");
  equal(await run(folder, "node", "-e", 'require("./out/released.js").main().then(console.log)'), "a b,c\n");
  await compile(folder, "5.6.3", { ...BARE, module: "node16", noEmit: true }, "imported.mts", "released.ts");
}

export async function testNewTypeScript(folder: string): Promise<void> {
  const options = { strict: true, target: "es2022", noEmit: true, skipDefaultLibCheck: true };
  const files = ["typed.ts", "released.ts"];
  await compile(
    folder,
    "6.0.3",
    { ...options, module: "nodenext", types: ["node"] },
    ...files,
    "imported.mts",
  );
  await compile(folder, "6.0.3", { ...options, module: "esnext", moduleResolution: "bundler" }, ...files);
}
