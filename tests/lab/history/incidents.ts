/** Incidents that are over when somebody asks. The doctor's campaign has none, because they leave no problem behind. */
import type { Random } from "../../../lib/base/ports.ts";
import type { Machine } from "../doctor/machine.ts";
import { between } from "../doctor/faults.ts";
import type { DoctorWorld } from "../doctor/world.ts";
import type { ExpectedClaims } from "./expected.ts";

export interface PastIncident extends ExpectedClaims {
  /** The number of members that it happens to. */
  readonly hosts: number;
  /** How often it happens. The sentence that tells it must have this number. */
  readonly times?: number;
  /** @returns the members that it happens to, if these are not `hosts`. */
  begin(world: DoctorWorld, hosts: readonly Machine[], random: Random): readonly Machine[] | void;
}

/** Each incident is over after this time, and the members have found each other again. */
export const INCIDENT_MS = 180_000;

const CRASHES = 4;
const RELOADS = 2;

function cutOff(world: DoctorWorld, hosts: readonly Machine[], random: Random): void {
  const { faults } = world;
  const links = hosts.flatMap((a) =>
    world.machines.filter((b) => !hosts.includes(b)).flatMap((b) =>
      [[a.host, b.host], [b.host, a.host]] as const
    )
  );
  for (const [from, to] of links) faults.cut(from, to);
  world.later(between(random, 25_000, 90_000), () => links.forEach(([from, to]) => faults.repair(from, to)));
}

function restartInTurn(isForgetful: boolean): PastIncident["begin"] {
  return (world, hosts, random) => {
    const awayMs = between(random, isForgetful ? 8_000 : 500, 15_000);
    const stepMs = awayMs + between(random, 3_000, 20_000);
    for (const [i, host] of hosts.entries()) {
      world.later(i * stepMs, () => {
        world.restart(host, {}, awayMs);
        if (isForgetful) world.removeHistory(host);
      });
    }
  };
}

export const PAST_INCIDENTS = {
  "healed-partition": { hosts: 3, right: ["split"], alsoTrue: ["unreachable"], begin: cutOff },
  "healed-cut": { hosts: 1, right: ["split", "unreachable"], alsoTrue: [], begin: cutOff },
  "rolling-restart": { hosts: 3, right: ["restarted"], alsoTrue: [], begin: restartInTurn(false) },
  "rolling-restart-without-files": {
    hosts: 3,
    right: ["restarted"],
    alsoTrue: ["started", "failed", "returned", "doubt"],
    begin: restartInTurn(true),
  },
  "killed-often": {
    hosts: 1,
    times: CRASHES,
    right: ["crashed"],
    alsoTrue: ["failed", "returned", "doubt"],
    begin(world, [host], random): void {
      const stepMs = between(random, 2_000, 30_000);
      const awayMs = between(random, 0.05, 0.7) * stepMs;
      for (let i = 0; i < CRASHES; i++) world.later(i * stepMs, () => world.crashAndRestart(host!, awayMs));
    },
  },
  "failed-reload": {
    hosts: 1,
    times: RELOADS,
    right: ["reload"],
    alsoTrue: [],
    begin(world, [host]): void {
      host!.configure({ retry_jion: [] });
      for (let i = 0; i < RELOADS; i++) world.later(i * 20_000, () => void host!.agent.reload());
    },
  },
  "leave": {
    hosts: 1,
    right: ["left"],
    alsoTrue: [],
    begin: (_, [host]) => void host!.agent.leave().catch(() => {}).then(() => host!.shutdown()),
  },
  "new-member": {
    hosts: 0,
    right: ["joined"],
    alsoTrue: ["started"],
    begin(world): Machine[] {
      const newcomer = world.spares.at(-1)!;
      world.start(newcomer, { retry_join: world.members.map(({ host }) => host) });
      return [newcomer];
    },
  },
} as const satisfies Readonly<Record<string, PastIncident>>;
