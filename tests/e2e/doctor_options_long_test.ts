/** Each option that can separate an agent from its cluster is wrong on web3. The doctor runs there, and on web2. */
import { match, ok } from "../support/assert.ts";
import { NAMES, NEW_KEY, type Options, testFleet } from "./doctor/fleet.ts";

interface Mistake {
  readonly wrong: Options;
  /** The options of all hosts. */
  readonly fleet?: Options;
  /** True if the mistake comes with a reload, and not with a restart. */
  readonly isReloaded?: true;
  /** The findings on web3. */
  readonly there: readonly string[];
  /** The findings on web2, if they are others. */
  readonly elsewhere?: readonly string[];
}

const ADDRESS = ["address-unreachable web3"];
const NO_KEY = { keyring_file: "" };

const MISTAKES: readonly Mistake[] = [
  { wrong: { label: "other" }, there: ["label-wrong web3"] },
  { wrong: { label: "" }, fleet: { label: "web" }, there: ["label-wrong web3"] },
  { wrong: { ...NO_KEY, encrypt_key: NEW_KEY }, there: ["key-wrong web3"] },
  { wrong: NO_KEY, there: ["key-missing web3"] },
  { wrong: { encrypt_key: NEW_KEY }, fleet: NO_KEY, there: ["key-wrong web3"] },
  {
    wrong: { encrypt_verify_outgoing: false },
    isReloaded: true,
    there: ["key-missing web3", "encryption-not-enforced web3"],
    elsewhere: ["key-missing web3"],
  },
  { wrong: { bind: "127.0.0.1" }, there: ADDRESS },
  { wrong: { interface: "lo" }, there: ADDRESS },
  { wrong: { advertise: "127.0.0.1" }, there: ADDRESS },
  { wrong: { advertise: "192.168.7.99" }, there: ADDRESS },
  { wrong: { advertise: "192.168.7.3:7999" }, there: ADDRESS },
  { wrong: { advertise: "192.168.7.1" }, there: ["address-taken web3"] },
  {
    wrong: { bind: "127.0.0.1", advertise: "192.168.7.3" },
    there: ADDRESS,
    elsewhere: ["process-ended web3"],
  },
  {
    wrong: { allowed_networks: ["192.168.8.0/24"] },
    there: ["member-refused web3"],
    elsewhere: ["connection-rejected web3"],
  },
  {
    wrong: { allowed_networks: ["192.168.7.1/32"] },
    fleet: { allowed_networks: ["192.168.7.0/24"] },
    isReloaded: true,
    there: ["member-refused web2,web3"],
    elsewhere: ["connection-rejected web3"],
  },
  { wrong: { profile: "wan" }, there: ["timings-differ web3"] },
  { wrong: { probe_interval: "100ms" }, isReloaded: true, there: ["timings-differ web3"] },
  {
    wrong: { suspicion_mult: 2, gossip_interval: "5s", gossip_nodes: 1 },
    isReloaded: true,
    there: ["timings-differ web3"],
  },
  { wrong: { protocol: 2 }, there: [] },
  { wrong: { packet_size: 576 }, there: [] },
];

for (const { wrong, fleet: shared = {}, isReloaded, there, elsewhere = there } of MISTAKES) {
  testFleet(
    `it gives the expected diagnosis for one host with ${JSON.stringify(wrong)} in a cluster with ${
      JSON.stringify(shared)
    }`,
    shared,
    async (fleet) => {
      const apply = (changes: Options) =>
        isReloaded ? fleet.reload("web3", changes) : fleet.restart("web3", changes);
      await apply(wrong);
      // The members take a new address only after they have tried the old one.
      if (`${wrong["advertise"]}`.startsWith("192.")) {
        await fleet.prints("web2", "serf members -name=web3", new RegExp(`${wrong["advertise"]}`));
      }
      await fleet.finds("web2", elsewhere);
      await fleet.finds("web3", there);
      const members = await fleet.sh("web2", "serf members");
      ok(!members.includes("127.0.0.1"), members);
      await apply({});
      await fleet.isHealthy();
    },
  );
}

/** The mistakes of a host that has never been a member: the finding there, and the output on web2. */
const NEW_HOSTS: readonly (readonly [Options, string, RegExp])[] = [
  [{ retry_join: ["192.168.7.1:7999"] }, "join-failed web4", /^No problems found/],
  [{ retry_join: [], join_command: "false" }, "join-failed web4", /^No problems found/],
  [{ label: "other" }, "join-failed web4", /^No problems found.*from 192.168.7.4 are refused .* label/s],
  [
    { ...NO_KEY, encrypt_key: NEW_KEY },
    "key-wrong web4,192.168.7.1",
    /^1 warning\s+WARNING: 192.168.7.4 is not a member/,
  ],
  [{ bind: "127.0.0.1" }, "address-unreachable web4", /^1 error\s+ERROR: web4 advertises the loopback/],
];

for (const [wrong, there, elsewhere] of NEW_HOSTS) {
  testFleet(`it reports the problem of a new host with ${JSON.stringify(wrong)}`, {}, async (fleet) => {
    await fleet.add("web4");
    await fleet.configure("web4", wrong);
    await fleet.start("web4");
    await fleet.finds("web4", [there]);
    match(await fleet.sh("web2", "serf doctor || true"), elsewhere);
    await fleet.restart("web4", {});
    await fleet.areTogether([...NAMES, "web4"]);
    await fleet.finds("web2", []);
  });
}
