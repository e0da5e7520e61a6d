/** What `serf deployed` says about secrets, on simulated agents. */
import { LIST_SENDS } from "../../../lib/deploy/secrets/calls.ts";
import { PeerCalls } from "../../../lib/peers/peer_calls.ts";
import { CutKind } from "../../../lib/sim/faults.ts";
import type { Site } from "../../lab/rollouts/secrets/site.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { after, screenOf } from "./screens.ts";

const HINT = "Run 'serf doctor' to see how to update these hosts";

async function secretsOf(site: Site, line = "deployed"): Promise<string[]> {
  const lines = await screenOf(site, line);
  return lines.slice(lines.indexOf("Secrets of shop:") + 1).map((each) => each.trim());
}

/** Runs `work` while `ask` replaces the requests for sends. */
async function withSendRequests<T>(
  ask: (member: string, send: () => unknown) => unknown,
  work: () => Promise<T>,
) {
  const original = PeerCalls.prototype.ask;
  PeerCalls.prototype.ask = function (...args) {
    const send = () => original.apply(this, args);
    return args[1] === LIST_SENDS ? ask(args[0], send) : send();
  };
  try {
    return await work();
  } finally {
    PeerCalls.prototype.ask = original;
  }
}

after(
  "serf deployed lists each group's secrets, and marks a host that has missed one",
  "hosts p1 p2 s1; handler key; v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P; v1 key=K1; down p2; v1 env=P2 @P; up p2",
  async (site) => {
    deepEqual(await screenOf(site, "deployed", "s1"), [
      "shop v1 p1, p2, s1 AGO, by ci on lb",
      "",
      "Secrets of shop:",
      "  .env p2 MISSED the copy sent with -tag 'group=^P$' AGO, by ci on lb",
      "  .env p1 sent with -tag 'group=^P$' AGO, by ci on lb",
      "  .env s1 sent with -tag 'group=^S$' AGO, by ci on lb",
      "  key p1, p2, s1 sent to all hosts AGO, by ci on lb",
      HINT,
    ]);
    const [{ secrets }] = JSON.parse((await site.type(["deployed", "-format=json"])).output).deployments;
    const { sent: { ageMs, ...sent }, ...missed } = secrets.find(({ state }) => state === "missed");
    deepEqual(missed, { file: ".env", state: "missed", members: ["p2"] });
    deepEqual([sent, typeof ageMs], [{ to: "-tag 'group=^P$'", by: "ci", from: "lb" }, "number"]);
    const note = "A secret of shop is missing or out of date on p2. Run 'serf doctor'";
    equal((await screenOf(site, "app status")).at(-1), note);
  },
);

for (
  const [title, sequence, ...rows] of [
    [
      "a host whose copy is lost",
      "hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S; lose s1",
      ".env s1 WAITING: no live host has the copy sent with -tag 'group=^S$' AGO, by ci on lb",
      ".env p1 sent to all hosts AGO, by ci on lb",
      HINT,
    ],
    [
      "a host that was sent no copy",
      "hosts p1; v1 R app=a1 env=E1 @p1; up p2",
      ".env p2 WAITING: no copy was sent there",
      ".env p1 sent to p1 AGO, by ci on lb",
      HINT,
    ],
    [
      "a host that has missed a removal",
      "hosts p1 p2; v1 app=a1 env=E1; down p2; v1 drop=env; up p2",
      ".env p2 MISSED its removal. It was dropped on all hosts AGO, by ci on lb",
      HINT,
    ],
    [
      "which hosts a failed rollout has reached",
      "hosts p1 p2 p3; v1 app=a1 env=E1 @P; v1 env=E2 fail=p2",
      ".env p2 sent to all hosts AGO, by ci on lb. Has not worked there yet",
      ".env p1 sent to all hosts AGO, by ci on lb. Its rollout has not finished",
      ".env p3 sent with -tag 'group=^P$' AGO, by ci on lb",
    ],
    [
      "the earlier copy after a rollback",
      "hosts p1 p2; v1 app=a1 env=E1 @P; v1 env=E2 fail=p2; rb",
      ".env p1, p2 sent with -tag 'group=^P$' AGO, by ci on lb",
    ],
    [
      "that it cannot tell for a host with the released version",
      "hosts p1 s1; v1 R app=a1 env=P1; upgrade lb p1",
      ".env p1 sent to all hosts AGO, by ci on lb",
      ".env s1 unknown: the agent is older than 3.0.0, or did not answer",
    ],
  ]
) {
  after(`serf deployed shows ${title}`, sequence, async (site) => {
    deepEqual(await secretsOf(site), rows);
    deepEqual(await secretsOf(site, "deployed shop"), rows);
  });
}

after(
  "serf deployed -history shows the IDs with which a rollback restores the secrets",
  "hosts p1; v1 app=a1 env=E1; v2 app=a2 env=E2",
  async (site) => {
    const labels = (await screenOf(site, "deployed -history shop")).slice(0, 2).map((line) =>
      line.split(" ")[1]
    );
    match(labels.join(" "), /^v2@\w{8} v1@\w{8}$/);
    const { output } = await site.type(["deployed", "-history", "-format=json", "shop"]);
    deepEqual(JSON.parse(output).deployments[0].runs.map(({ label }) => label), [undefined, undefined]);
    await site.type(["rollback", "-observe=0s", "shop", labels[1]]);
    equal(site.state, "p1=v1[a1+E1]");
  },
);

after(
  "an event without secrets gets no more output or requests",
  "hosts p1 p2; v1 app=a1; v2 app=a2",
  async (site) => {
    const asked: string[] = [];
    await withSendRequests((member, send) => (asked.push(member), send()), async () => {
      deepEqual(await screenOf(site, "deployed -history shop"), [
        "shop v2 p1, p2 AGO, by ci on lb",
        "shop v1 p1, p2 AGO, by ci on lb",
      ]);
      ok(!/secret|build/i.test((await site.type(["deployed", "-format=json"])).output));
    });
    deepEqual(asked, []);
  },
);

after(
  "a host that stops answering doesn't hold up serf deployed",
  "hosts p1 p2; v1 app=a1 env=E1",
  async (site) => {
    const never = new Promise(() => {});
    deepEqual(
      await withSendRequests((member, send) => member === "p2" ? never : send(), () => secretsOf(site)),
      [
        ".env p1 sent to all hosts AGO, by ci on lb",
        ".env p2 unknown: the agent is older than 3.0.0, or did not answer",
      ],
    );
  },
);

after(
  "a host still catches up on a secret after serf deployed has shown there that it missed it",
  // The canary keeps the rotation from renewing the retained value, which would also wake the host.
  "hosts p1 p2 s1; v1 R app=a1 env=E1; v2 app=a2 @S",
  async (site) => {
    const { network: { faults } } = site.world;
    faults.cut("*", `${site.world.host("p2").ip}:7946`, CutKind.exchanges);
    await site.step("v1 env=E2 @P");
    // The host's own periodic check must not be under way when the network heals.
    await site.world.pass(40_000);
    faults.heal();
    ok((await screenOf(site, "deployed", "p2")).some((line) => line.includes("p2 MISSED")), site.transcript);
    await site.world.pass(130_000);
    equal(site.state, "p1=v1[a1+E2] p2=v1[a1+E2] s1=v2[a2+E1]");
  },
);

after(
  "no command and no log line shows a secret's content, hash or set, or the ID of a send",
  "hosts p1 p2 s1; v1 R app=a1 env=hush-P1; v1 env=hush-S1 @S; v2 app=a2 env=hush-bad @P; rb @P",
  async (site) => {
    const stored = site.world.hosts.flatMap(({ disks }) =>
      new TextDecoder().decode(disks.get("/s.extra").content).split("\n").filter((line) => line.includes("{"))
        .map((line) => JSON.parse(line.slice(line.indexOf("{"))).value)
    );
    const uses = stored.flatMap((value) => value?.fields?.secrets ?? []).filter(({ set }) => set);
    const hidden = new Set(
      uses.flatMap(({ key, send, set }) => [...key.split("."), send, set.id, set.digest]),
    );
    equal(hidden.size, 3 * 5);
    await site.step("lose s1");
    const outputs = [site.transcript, site.world.timeline(true)];
    for (
      const line of [
        "deployed",
        "deployed -history shop",
        "deployed -log=p1 shop",
        "doctor",
        "status",
        "history",
      ]
    ) {
      const [verb, ...words] = line.split(" ");
      for (const via of ["p1", "s1"]) {
        outputs.push((await site.type([verb, "-format=json", ...words], via)).output);
      }
    }
    deepEqual([...hidden, "hush-"].filter((text) => outputs.some((output) => output.includes(text))), []);
  },
);
