/** How the faults of `held_out.ts` happen in a simulated cluster. */
import { CutKind } from "../../../lib/sim/faults.ts";
import { encodeBase64 } from "../../../lib/base/go_base64.ts";
import { type BeginFault, between, cutHost, loseAtHost } from "./faults.ts";
import type { HELD_OUT } from "./held_out.ts";

const HOUR_MS = 3_600_000;

export const HELD_OUT_FAULTS: Readonly<Record<keyof typeof HELD_OUT, BeginFault>> = {
  "host-loss-10": loseAtHost(0.1),
  "udp-blocked": cutHost(CutKind.datagrams, "both"),
  "tcp-in-blocked": cutHost(CutKind.handshakes, "in"),
  "crash-loop": (world, [host], random) => {
    const crash = () => {
      if (host!.running) world.crashAndRestart(host!);
      world.later(between(random, 15_000, 50_000), crash);
    };
    crash();
  },
  "partition": ({ links }, group) => {
    const far = new Set(group.map(({ host }) => host));
    links.change({ lossRatio: 1 }, (from, to) => far.has(from) !== far.has(to));
  },
  "wrong-address": (world, [host]) => world.restart(host!, { advertise: `${world.emptyAddress()}` }),
  "taken-address": (world, [host], _, bystander) => {
    world.restart(host!, { advertise: bystander.host });
  },
  "moved": (world, [host]) => {
    host!.crash();
    host!.address = world.freeAddress();
    world.later(5_000, () => world.start(host!));
  },
  "wrong-key": (world, [host], random) => {
    const key = new Uint8Array(16);
    random.fill(key);
    world.restart(host!, { keyring_file: undefined, encrypt_key: encodeBase64(key) });
  },
  "clock-off": (_, [host], random) => {
    host!.process.wallSkewMs = (random.below(2) === 0 ? -1 : 1) * between(random, 1, 12) * HOUR_MS;
  },
  "handler-hangs": (_, [host]) => {
    host!.notifyEnd = "never";
  },
  "other-profile": (world, [host], random) => {
    world.restart(host!, { profile: random.below(2) === 0 ? "wan" : "local" });
  },
  "merged": (world) => {
    void world.spares[0]!.agent.join([world.members[0]!.host], false);
    return world.machines;
  },
};
