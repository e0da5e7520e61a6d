/** Mistakes in the daily work with keys, files and services. Following the doctor's advice ends each finding. */
import { match, ok } from "../support/assert.ts";
import { type Fleet, NAMES, NEW_KEY, OLD_KEY, testFleet } from "./doctor/fleet.ts";

const WOULD_FAIL = ["start-would-fail web3"];

async function whileWeb3IsDown(fleet: Fleet, commands: string): Promise<void> {
  await fleet.stop("web3");
  await fleet.prints("web1", "serf members -status=failed", /web3/);
  await fleet.sh("web1", commands);
  // A key request that is still being gossiped would reach web3 after its restart.
  for (const name of ["web1", "web2"]) await fleet.prints(name, "serf info", /query_queue = 0/);
  await fleet.start("web3");
}

testFleet(
  "it reports keys-differ for a member that was down while a key was installed",
  {},
  async (fleet) => {
    await whileWeb3IsDown(fleet, `serf keys -install=${NEW_KEY}`);
    await fleet.areTogether();
    await fleet.finds("web2", ["keys-differ web3"]);
    for (const step of [`use=${NEW_KEY}`, `remove=${OLD_KEY}`]) {
      ok(!(await fleet.sh("web1", `serf keys -${step}`)).includes("Warning"));
      await fleet.isHealthy();
    }
  },
);

testFleet(
  "it reports key-wrong for a member that was down while the primary key changed",
  {},
  async (fleet) => {
    await whileWeb3IsDown(fleet, `serf keys -install=${NEW_KEY}; serf keys -use=${NEW_KEY}`);
    await fleet.finds("web2", ["key-wrong web3"]);
    await fleet.finds("web3", ["key-wrong web3"]);
    await fleet.sh("web3", "cp ../web2/state/keyring state");
    await fleet.restart("web3", {});
    await fleet.isHealthy();
  },
);

testFleet(
  "it reports that the next start would fail while encrypt_key has a removed key",
  {},
  async (fleet) => {
    await fleet.restart("web3", { keyring_file: "", encrypt_key: OLD_KEY });
    await fleet.areTogether();
    await fleet.sh("web1", `serf keys -install=${NEW_KEY}; serf keys -use=${NEW_KEY}`);
    match(
      await fleet.sh("web1", `serf keys -remove=${OLD_KEY}`),
      /Warning: web3: .* still has an old key/,
    );
    await fleet.finds("web2", WOULD_FAIL);
    await fleet.configure("web3", { keyring_file: "", encrypt_key: NEW_KEY });
    ok(!(await fleet.sh("web1", `serf keys -remove=${OLD_KEY}`)).includes("Warning"));
    await fleet.isHealthy();
  },
);

testFleet("it reports a name conflict until the cloned host is renamed", {}, async (fleet) => {
  await fleet.add("web4");
  await fleet.configure("web4", { node_name: "web3" });
  await fleet.start("web4");
  await fleet.prints("web2", "serf history", /two hosts/);
  await fleet.finds("web2", ["name-conflict web3"]);
  await fleet.restart("web4", {});
  await fleet.areTogether([...NAMES, "web4"]);
  await fleet.finds("web2", []);
});

testFleet(
  "it reports an invalid config file, and then a valid edit, before either is reloaded",
  {},
  async (fleet) => {
    await fleet.sh("web3", `echo '{"rpc_auth": hunter2}' > etc/more.json`);
    const { findings } = await fleet.finds("web2", WOULD_FAIL);
    match(findings[0]!.text, /: etc\/more.json:1 is not valid\.$/);
    await fleet.write("web3", "etc/more.json", { tags: { rack: "2" } });
    match(
      await fleet.sh("web2", "serf doctor"),
      /^No problems found.*A change to tags is waiting for 'serf reload' on web3/s,
    );
    await fleet.sh("web3", "serf reload");
    match(
      await fleet.sh("web2", "serf doctor"),
      /^No problems found.\nNote \(key-readable\): Any user on web1, web2 and web3 .*\n$/,
    );
  },
);

testFleet("it reports a read-only state directory until it is writable again", {}, async (fleet) => {
  await fleet.sh("web3", "chmod -R a-w state");
  await fleet.sh("web1", `serf keys -install=${NEW_KEY}`, 1);
  await fleet.finds("web2", ["write-failed web3", ...WOULD_FAIL]);
  await fleet.sh("web3", `chmod -R u+w state; serf keys -install=${NEW_KEY}`);
  await fleet.isHealthy();
});

const CHECKED = {
  checks: [{ tags: { web: "8080" }, command: "test ! -e down", interval: "1s", timeout: "1s", threshold: 1 }],
};

testFleet(
  "it reports a full disk, even if the snapshot has room in its last block",
  CHECKED,
  async (fleet) => {
    await fleet.sh("web3", "cat /dev/zero > state/ballast", 1);
    await fleet.sh("web3", "serf drain", 1);
    const { findings } = await fleet.finds("web2", ["write-failed web3"]);
    match(findings[0]!.text, /snapshot\.checks.*: no space left on device/);
    await fleet.sh("web3", "rm state/ballast");
    await fleet.prints("web2", "serf doctor || true", /^No problems found/);
  },
);

testFleet("it reports a flapping check until a reload changes the check", CHECKED, async (fleet) => {
  for (let fall = 0; fall < 3; fall++) {
    await fleet.prints("web3", "touch down; serf services", /2 of 3/);
    await fleet.prints("web3", "rm -f down; serf services", /3 of 3/);
  }
  await fleet.finds("web2", ["check-flapping web3"]);
  await fleet.reload("web3", { checks: [{ ...CHECKED.checks[0], threshold: 5 }] });
  await fleet.isHealthy();
  await fleet.reload("web3", { checks: [] });
  match(
    await fleet.sh("web2", "serf history"),
    /A reload changed checks on web3.*last check of the service `web` was removed on web3/s,
  );
});

testFleet(
  "it reports a service that listens only on 127.0.0.1, and with -service, one behind a firewall",
  {},
  async (fleet) => {
    const listen = (hostname: string) => {
      const program =
        `for await (const client of Deno.listen({ hostname: "${hostname}", port: 8080 })) client.close()`;
      fleet.run("web3", `exec ${Deno.execPath()} eval '${program}'`);
      return fleet.prints("web3", "ss -ltn", new RegExp(`${hostname}:8080`));
    };
    const unreachable = ["service-unreachable web3"];
    await listen("127.0.0.1");
    await fleet.reload("web3", { checks: [{ tags: { web: "8080" }, tcp: "127.0.0.1:8080" }] });
    await fleet.prints("web2", "serf services", /1 of 1/);
    await fleet.finds("web2", unreachable);
    await fleet.finds("web2", unreachable, "-service=web");
    await listen("192.168.7.3");
    await fleet.sh(
      "web3",
      "nft 'table inet test { chain input { type filter hook input priority 0; iif eth0 tcp dport 8080 drop; }; }'",
    );
    await fleet.finds("web2", []);
    await fleet.finds("web2", unreachable, "-service=web");
    await fleet.sh("web3", "nft delete table inet test");
    match(await fleet.sh("web2", "serf doctor -service=web"), /connected to 1 of 1 published copies of web/);
    match(await fleet.sh("web2", "serf doctor -service=wbe", 3), /^No member has the service 'wbe'/);
  },
);

testFleet("drains, a leave and restarts give no warning", CHECKED, async (fleet) => {
  match(await fleet.sh("web3", "serf drain; serf drain -off web"), /\nStill drained: web\n$/);
  await fleet.isHealthy();
  await fleet.sh("web3", "serf drain -off; serf leave");
  await fleet.finds("web2", []);
  for (const name of NAMES.toReversed()) await fleet.restart(name, {});
  await fleet.isHealthy();
});
