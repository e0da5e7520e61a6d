/** What `serf doctor` says about secrets, and whether its advice works, on simulated agents. */
import { deepEqual, equal, match } from "../../support/assert.ts";
import { after, expectCure, expectFindings } from "./screens.ts";

/** The doctor takes different versions for a canary for ten minutes. */
const CANARY_MS = 610_000;

after(
  "doctor: groups with their own secrets are no problem",
  "hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S; v2 app=a2",
  async (site) => void await expectFindings(site),
);

after(
  "doctor: a host that waits is told to get its own copy, from a file that the user must name",
  "hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S; lose s1; up s2",
  async (site) => {
    const [{ commands }] = await expectFindings(site, "secret-missing s1,s2");
    deepEqual(commands, ["rollout -node=s1 -file=.env=PATH shop v1"]);
    site.world.host("lb").largeFiles.inputs.set("s.env", new TextEncoder().encode("V='S2'\n"));
    equal((await site.type(commands[0].split(" "))).exitCode, 1);
    await site.type(commands[0].replace("PATH", "s.env").replace(" ", " -observe=0s ").split(" "));
    const [next] = await expectFindings(site, "secret-missing s2");
    await expectCure(
      site,
      next.commands[0].replace("-file=.env=PATH", "-drop=.env"),
      "p1=v1[a1+P1] s1=v1[a1+S2] s2=v1[a1]",
    );
  },
);

after(
  "doctor: without a retained version, a new host is told to get the version that all others run",
  "hosts p1 p2; v1 app=a1 env=E1 @P; up t1",
  async (site) => {
    const commands = async () => (await expectFindings(site, "secret-missing t1"))[0].commands;
    deepEqual(await commands(), ["rollout -node=t1 -file=.env=PATH shop v1"]);
    await site.step("v2 app=a2 @p1");
    deepEqual(await commands(), ["rollout -node=t1 -file=.env=PATH shop VERSION"]);
  },
);

after(
  "doctor: a host that a rollout left out because it waits is not also told to finish that rollout",
  "hosts p1 p2; v1 R app=a1 env=E1; v1 env=E2 @P; retag p2 T; v2 app=a2",
  async (site) => {
    await site.world.pass(CANARY_MS);
    await expectFindings(site, "secret-missing p2");
  },
);

after(
  "doctor: a host that has missed a secret gets it without a file, and keeps its version",
  "hosts p1 p2 s1; v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P; down p2; v1 env=P2 @P; up p2",
  async (site) => {
    const [{ commands }] = await expectFindings(site, "secret-outdated p2");
    deepEqual(commands, ["rollout -node=p2 shop v1"]);
    await expectCure(site, commands[0], "p1=v1[a1+P2] p2=v1[a1+P2] s1=v1[a1+S1]");
  },
);

after(
  "doctor: a host that has missed a rollback is not told to run the newer version with the older secret",
  "hosts p1 p2; v1 app=a1 env=E1; v2 app=a2 env=E2; down p2; rb; up p2",
  async (site) => {
    const findings = await expectFindings(site, "secret-outdated p2", "versions-differ p2");
    deepEqual(findings.flatMap(({ commands }) => commands), ["rollback shop"]);
    await expectCure(site, "rollback shop", "p1=v1[a1+E1] p2=v1[a1+E1]");
  },
);

after(
  "doctor: a host that has missed a rollback and a later rollout is cured by repeating that rollout",
  "hosts p1 p2; v1 app=a1 env=E1; v2 app=a2 env=E2; down p2; rb; v3 app=a3 env=E3; up p2",
  async (site) => {
    match((await site.type(["doctor"])).output, /if there has been a rollout since, the last rollout/);
    await site.step("v3 app=a3 env=E3");
    equal(site.state, "p1=v3[a3+E3] p2=v3[a3+E3]");
    await expectFindings(site);
  },
);

after(
  "doctor: a stopped rollout of a secret is reported until it is repeated",
  "hosts p1 p2; v1 R app=a1 env=E1; v1 env=E2 stop=1",
  async (site) => {
    deepEqual((await expectFindings(site, "secret-outdated p1"))[0].commands, []);
    await site.step("v1 env=E2");
    await expectFindings(site);
  },
);

after(
  "doctor: a secret that breaks a host is rolled back",
  "hosts p1 p2; v1 R app=a1 env=E1; v1 env=bad",
  async (site) => {
    const [{ advice, commands }] = await expectFindings(site, "retained-failed p1");
    match(advice, /^Undo the change of \.env/);
    await expectCure(site, commands[0], "p1=v1[a1+E1] p2=v1[a1+E1]");
  },
);

after(
  "doctor: a secret is blamed for an outage soon after it, although the release is old",
  "hosts p1 p2; v1 R app=a1 env=E1; v1 env=E2",
  async (site) => {
    for (const host of site.hosts) host.application.stop();
    await site.settle();
    const [{ advice, commands }] = await expectFindings(site, "service-down p1,p2");
    match(advice, /^Undo the change of \.env/);
    await expectCure(site, commands[0], "p1=v1[a1+E1] p2=v1[a1+E1]");
  },
);

after(
  "doctor: a secret that works on another host is not blamed",
  "hosts p1 p2; v1 R app=a1 env=E1; v1 env=E2",
  async (site) => {
    site.hosts[0].application.stop();
    await site.settle();
    const [{ commands }] = await expectFindings(site, "check-failing p1");
    await expectCure(site, commands[0], "p1=v1[a1+E2] p2=v1[a1+E2]");
  },
);

for (const rollout of ["v1 env=E2", "v2 app=a2 env=E2"]) {
  after(
    `doctor: after '${rollout}' failed on one host, no command leaves out the secret`,
    `hosts p1 p2; v1 R app=a1 env=E1; ${rollout} fail=p2`,
    async (site) => {
      equal(
        (await expectFindings(site, "retained-failed p2"))[0].advice,
        "Fix the problem on p2. Then repeat the rollout.",
      );
    },
  );
}

after(
  "doctor: a canary that came with a secret is not promoted without one",
  "hosts p1 p2; v1 R app=a1 env=E1; v2 app=a2 env=E2 @p1",
  async (site) => {
    await site.world.pass(CANARY_MS);
    const [{ advice, commands }] = await expectFindings(site, "versions-differ p1");
    match(advice, /^The version came with a new \.env\./);
    deepEqual(commands, ["rollback shop"]);
  },
);

after(
  "doctor: after a canary and then a secret, the advice neither undoes the canary nor restores the old secret",
  "hosts p1 p2; v1 R app=a1 env=E1; v2 app=a2 @p1; v1 env=E2 @p2",
  async (site) => {
    await site.world.pass(CANARY_MS);
    const [{ commands }] = await expectFindings(site, "versions-differ p1");
    deepEqual(commands, ["rollout -skip-current -retain shop v2", "rollback shop VERSION"]);
    await expectCure(site, commands[0], "p1=v2[a2+E1] p2=v2[a2+E2]");
  },
);

after(
  "doctor: stored sets that differ only in a secret are one version",
  "hosts p1 s1; v1 R app=a1 env=P1; v1 K env=S1 @S; upgrade",
  async (site) => {
    await site.world.pass(CANARY_MS);
    await expectFindings(site);
  },
);

after(
  "doctor: a handler needs a secrets key if a file went only to some hosts",
  "hosts p1 s1; handler nokey; v1 app=a1 key=P1 @P; v1 app=a1 key=S1 @S; upgrade",
  async (site) => {
    const [{ advice }] = await expectFindings(site, "secrets-unlisted p1,s1");
    match(advice, /^In the handler for user:shop on p1 and s1, list the files/);
    await site.step("handler key");
    await site.world.pass(CANARY_MS);
    await expectFindings(site);
  },
);

after(
  "doctor: a host that has refused a catch-up is told to add the key",
  "hosts p1 s1; handler nokey; v1 R app=a1 key=P1; v1 K key=S1 @S; down s1; v2 R K app=a2; upgrade; up s1",
  async (site) => {
    const [{ advice, commands }] = await expectFindings(site, "retained-failed s1");
    match(advice, /^In the handler for user:shop on s1, list the files/);
    deepEqual(commands, ["rollout -node=s1 shop v2"]);
    await site.step("handler key");
    await expectCure(site, commands[0], "p1=v2[a2+P1] s1=v2[a2+S1]");
  },
);
