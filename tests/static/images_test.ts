/** The static executable in images and packages that were written for HashiCorp's Serf. */
import { commandAt, eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { STATIC } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { needing, program } from "../support/capabilities.ts";
import { inFolder } from "../support/installation.ts";
import { STATIC_BUILD, testRoot } from "./bare_root.ts";

const WARNING = /\[WARN\] agent: In event handlers, 'serf' commands will fail: .* set SERF_RPC_ADDR/g;

testRoot("an image's own SERF_CLUSTER is refused with advice, and that advice works", async (root) => {
  await root.addSerf();
  await root.addBusyBox();
  await withAgents(async (start) => {
    const own = { SERF_CLUSTER: "shop" };
    const args = ["-event-handler=query:list=serf members; true"];
    const refused = await start({ binary: root.serf, name: "refused", host: "127.17.3.1", args, env: own });
    const reply = await commandAt(STATIC!, refused, "query", "-timeout=1h", "list");
    match(reply, /no cluster 'shop'.* variable SERF_CLUSTER\. .* set SERF_RPC_ADDR/);
    equal(refused.output.match(WARNING)?.length, 1);
    equal((await runCommand(root.serf, ["leave"], { env: own })).code, 1);

    const env = { ...own, SERF_RPC_ADDR: "127.17.3.2:7373" };
    const advised = await start({ binary: root.serf, name: "advised", host: "127.17.3.2", args, env });
    match(await commandAt(STATIC!, advised, "query", "-timeout=1h", "list"), /advised +\S+ +alive/);
    equal((await runCommand(root.serf, ["leave"], { env })).code, 0);

    const withoutHandlers = await start({ binary: root.serf, name: "plain", host: "127.17.3.3", env: own });
    const named = await start({
      binary: root.serf,
      name: "named",
      host: "127.17.3.4",
      args: [...args, "-cluster=cache", "-config-dir=/etc"],
      env: own,
    });
    await advised.ended();
    for (const agent of [withoutHandlers, named]) await agent.signal("SIGINT");
    for (const agent of [advised, withoutHandlers, named]) {
      equal(agent.output.match(WARNING), null, agent.name);
    }
  });
});

testRoot("without host.conf, a static agent uses every line of /etc/hosts", async (root) => {
  await root.addSerf();
  await root.addBusyBox();
  await root.write("/etc/hosts", "127.0.0.1 localhost\n::1 localhost\n127.17.4.9 seeds\n127.17.4.1 seeds\n");
  using service = Deno.listen({ hostname: "::1", port: 0 });
  const check = { tags: { web: "up" }, tcp: `localhost:${service.addr.port}` };
  await root.write("/etc/check.json", JSON.stringify({ checks: [check] }));
  await withAgents(async (start) => {
    await start({ binary: STATIC!, name: "seed", host: "127.17.4.1" });
    const args = ["-config-file=/etc/check.json", "-event-handler=query:env=env | grep RESOLV; echo done"];
    const agent = await start({ binary: root.serf, name: "bare", host: "127.17.4.2", args });
    match(await commandAt(STATIC!, agent, "join", "seeds"), /contacting 1 nodes/);
    await eventually(
      "the check passes",
      PATIENCE_MS,
      async () => (await commandAt(STATIC!, agent, "members")).includes("web=up"),
    );
    const reply = await commandAt(STATIC!, agent, "query", "-node=bare", "-timeout=1h", "env");
    match(reply, /Response from 'bare': done\n/);

    await root.write("/etc/host.conf", "multi off\n");
    const { rpc } = await start({ binary: root.serf, name: "configured", host: "127.17.4.3" });
    const { stdout } = await runCommand(STATIC!, ["join", `-rpc-addr=${rpc}`, "seeds"]);
    deepEqual(stdout.match(/Failed to join \S+/g), ["Failed to join 127.17.4.9:7946:"]);
  });
});

testRoot("without host.conf, a static agent prefers the first line of /etc/hosts", async (root) => {
  await root.addSerf();
  // glibc would put ::1 first, and an address that it has no route to last.
  const lines = ["127.0.0.1 localhost", "::1 localhost", "203.0.113.5 box", "127.17.6.1 box"];
  await root.write("/etc/hosts", lines.map((line) => `${line}\n`).join(""));
  await withAgents(async (start) => {
    const agent = await start({
      binary: root.serf,
      name: "bare",
      host: "127.17.6.1",
      args: ["-advertise=box"],
    });
    match(await commandAt(STATIC!, agent, "members"), /^bare +203\.0\.113\.5:/);
  });
  using listener = Deno.listen({ hostname: "::", port: 0 });
  const command = runCommand(root.serf, ["members", `-rpc-addr=localhost:${listener.addr.port}`]);
  const connection = await listener.accept();
  connection.close();
  await command;
  match(connection.remoteAddr.hostname, /127\.0\.0\.1$/);
});

Deno.test(
  needing([STATIC_BUILD, program("strip")], "strip leaves the static executable intact"),
  () =>
    inFolder(async (folder) => {
      const copy = `${folder}/serf`;
      await Deno.copyFile(STATIC!, copy);
      // The options of a plain run, of dh_strip, and of rpmbuild.
      for (const options of [[], ["--remove-section=.comment", "--remove-section=.note"], ["-g"]]) {
        await runCommand("/usr/bin/strip", [...options, copy]);
        ok((await runCommand("/usr/bin/cmp", [STATIC!, copy])).code === 0, `strip ${options}`);
      }
      match((await runCommand(copy, ["version"])).stdout, /Agent Protocol: 5/);
    }),
);
