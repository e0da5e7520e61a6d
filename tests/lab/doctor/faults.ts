/** How the faults of `fault_list.ts` happen in a simulated cluster. */
import { encodeBase64 } from "../../../lib/base/base64.ts";
import type { Random } from "../../../lib/base/ports.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import type { Machine } from "./machine.ts";
import type { FAULT_LIST } from "./fault_list.ts";
import { type DoctorWorld, SNAPSHOT_PATH } from "./world.ts";

/**
 * Begins a fault.
 * @param hosts one host, both ends of a link, or the members of a group.
 * @param bystander a member without a fault.
 * @returns the members with the fault, if these are not `hosts`.
 */
export type BeginFault = (
  world: DoctorWorld,
  hosts: readonly Machine[],
  random: Random,
  bystander: Machine,
) => readonly Machine[] | void;

/** The time until the end of every run. */
export const FOREVER_MS = 1e9;
const HOUR_MS = 3_600_000;

export function between(random: Random, low: number, high: number): number {
  return low + random.uniform() * (high - low);
}

function loseAtHost(lossRatio: number): BeginFault {
  return (world, [host]) => world.links.changeHost(host!.host, { lossRatio });
}

/** Drops what arrives at a host, what leaves it, or both. */
function cutHost(kind: CutKind, directions: "in" | "out" | "both"): BeginFault {
  return ({ faults }, [member]) => {
    const { host } = member!;
    if (directions !== "out") faults.cut(ANY_HOST, host, kind);
    if (directions !== "in") faults.cut(host, ANY_HOST, kind);
  };
}

export const FAULTS: Readonly<Record<keyof typeof FAULT_LIST, BeginFault>> = {
  "host-loss-5": loseAtHost(0.05),
  "host-loss-30": loseAtHost(0.3),
  "link-loss-30": ({ links }, [a, b]) => links.changeLink(a!.host, b!.host, { lossRatio: 0.3 }),
  "udp-in-blocked": cutHost(CutKind.datagrams, "in"),
  "udp-out-blocked": cutHost(CutKind.datagrams, "out"),
  "tcp-out-blocked": cutHost(CutKind.handshakes, "out"),
  "tcp-blocked": cutHost(CutKind.exchanges, "both"),
  "all-in-blocked": cutHost(CutKind.all, "in"),
  "replies-only": (world, hosts, random, bystander) => {
    const { network } = world;
    cutHost(CutKind.handshakes, "in")(world, hosts, random, bystander);
    network.replyFirewalls.protect(network.host(hosts[0]!.address).index);
  },
  "small-mtu": ({ links }, [host], random) => {
    links.changeHost(host!.host, { datagramBytesMax: between(random, 600, 1_300) });
  },
  "link-mtu": ({ links }, [a, b], random) => {
    links.changeLink(a!.host, b!.host, { datagramBytesMax: between(random, 600, 1_300) });
  },
  "slow-network": ({ links, members }, _, random) => {
    links.change({ delayMs: between(random, 300, 450) }, () => true);
    return members;
  },
  "slow-host": ({ links }, [host], random) => {
    links.changeHost(host!.host, { delayMs: between(random, 300, 450) });
  },
  "stopped": (world, [host]) => world.pause(host!, FOREVER_MS),
  "paused": (world, [host], random) => world.pause(host!, between(random, 5_000, 20_000)),
  "busy-host": (world, [host], random) => {
    const pause = () => {
      const lengthMs = between(random, 1_000, 3_000);
      world.pause(host!, lengthMs);
      world.later(lengthMs + 100, pause);
    };
    pause();
  },
  "crashed": (_, [host]) => host!.crash(),
  "cut-host": cutHost(CutKind.all, "both"),
  "cut-link": ({ faults }, [a, b]) => {
    faults.cut(a!.host, b!.host);
    faults.cut(b!.host, a!.host);
  },
  "twins": (world, [host]) => world.startTwin(host!),
  "no-key": (world, [host]) => world.restart(host!, { keyring_file: undefined }),
  "full-disk": (_, [host]) => {
    const disk = host!.disks.get(SNAPSHOT_PATH)!;
    disk.capacityBytes = disk.content.length;
  },
  "handler-fails": (_, [host]) => {
    host!.notifyEnd = "failed";
  },
  "lost-join": (world) => {
    const newcomer = world.spares[0]!;
    world.start(newcomer, { retry_join: [`${world.emptyAddress()}`] });
    return [newcomer];
  },
  "isolated": cutHost(CutKind.all, "both"),
  "hashicorp": (world, [host]) => world.replaceByHashicorp(host!),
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
