/** The faults of a random run. */
import { CutKind } from "../../../lib/sim/faults.ts";
import type { Dice } from "./dice.ts";
import { handlerOf } from "./judge/facts.ts";
import type { Actions } from "./operator.ts";
import { SKEWS_MS } from "./plan.ts";
import type { Host } from "./world/host.ts";
import { DELAYS_MS } from "./world/late_requests.ts";
import type { World } from "./world/world.ts";

/** Faults that leave the agents and the network alone. */
export function applicationFaults(world: World, dice: Dice, host: Host): Actions {
  const { application } = host;
  return {
    "a copy crashes": () =>
      application.copies.length > 0 && application.stopCopy(dice.pick(application.copies)),
    "the application crashes": () => application.stop(),
    "the workers crash": () => world.hosts.forEach((each) => each.application.stop(["worker"])),
    "the application is restarted": () => application.restart(),
    "deployments fail": () => host.handlerFault = "fails",
    "deployments hang": () => host.handlerFault = "hangs",
    ...handlerOf(host, "deploy")?.only_if && { "only_if skips": () => host.needs = () => false },
  };
}

export function hostFaults(world: World, dice: Dice, host: Host): Actions {
  const running = world.rollouts.filter(({ isOver }) => !isOver);
  return {
    "kill": () => host.killAgent(),
    "power cut": () => host.cutPower(),
    "restart": () => {
      host.killAgent();
      world.after(300, () => host.start());
    },
    "leave": () => host.leave(),
    "pause": () => host.pause(dice.pick([3_000, 12_000, 35_000])),
    "pause of a leader": () => running[0]?.host.pause(dice.pick([12_000, 35_000, 35_000])),
    "step of the clock": () => host.setClock(dice.pick(SKEWS_MS)),
    "new disk": () => host.rebuild(),
    "lost positions": () => host.loseFile("/s.events"),
    "lost values": () => host.loseFile("/s.retained"),
    "full disk": () => host.setDiskFull(true),
    "termination": () => terminate(world, world.hosts.find(({ isRestarting }) => isRestarting) ?? host),
  };
}

/** The host never returns, and an operator removes it from the cluster. */
function terminate(world: World, host: Host): void {
  if (world.hosts.some(({ isTerminated }) => isTerminated) || world.hosts.length < 3) return;
  host.terminate();
  world.after(12_000, () => {
    const other = world.hosts.find(({ isUp }) => isUp);
    if (other !== undefined) world.type(other, `force-leave -prune ${host.name}`);
  });
}

export function networkFaults(world: World, dice: Dice, host: Host): Actions {
  const { faults } = world.network;
  const addressOf = ({ ip }: Host) => `${ip}:7946`;
  const begin = (fault: () => void) => () => {
    world.cut.set(true, world.nowMs);
    fault();
  };
  const others = world.hosts.filter((other) => other !== host);
  return {
    "partition": begin(() => faults.partition([[addressOf(host)], others.map(addressOf)])),
    "no TCP": begin(() => faults.cut("*", addressOf(host), CutKind.exchanges)),
    "loss": begin(() => faults.setEverywhere({ lossRatio: 0.2, breakRatio: 0.3 })),
    "late requests": begin(() => {
      const [kind, delayMs] = [dice.pick([...world.late.kinds, "any", "any"]), dice.pick(DELAYS_MS)];
      world.tell("", `${kind} is ${delayMs / 1_000} s late`);
      world.late.delayOf = (each) => (kind === "any" ? dice.oneIn(5) : each === kind) ? delayMs : 0;
    }),
    "the network heals": () => healNetwork(world),
  };
}

export function healNetwork({ network: { faults }, late, cut, nowMs }: World): void {
  late.delayOf = () => 0;
  faults.heal();
  faults.setEverywhere({ lossRatio: 0, breakRatio: 0 });
  cut.set(false, nowMs);
}
