/** Plays a random sequence of commands with files on hosts that may have secrets of their own. See notation.ts. */
import { Dice } from "../dice.ts";
import type { Executable } from "../world/program.ts";
import { type Act, liveHosts } from "./act.ts";
import { parseSequence } from "./notation.ts";
import { Player } from "./player.ts";

const STARTS = [
  "v1 R app=1 env=e1",
  "v1 R app=1 env=e1; v1 K env=stage @c",
  "v1 app=1 env=stage @c; v1 app=1 env=e1 @a,b",
];
/**
 * The operations and their weights. `#` is a new number, `X` a live host, `SAME` that host's payload, and
 * `BEFORE` its previous one. `Y` is a host that is down.
 */
const OPERATIONS = {
  "down X": 9,
  "up": 9,
  "join d": 6,
  "lose X": 3,
  "v# R A K app=#": 18,
  "v# K app=#": 7,
  "v# K app=# @X": 8,
  "v# app=# env=e1 @X": 3,
  "v# K app=# @c; v# K app=# @a,b": 6,
  "v# K app=# @X; v# S R K app=#": 4,
  "v# R K app=# fail=X": 3,
  "SAME R A K env=e#": 6,
  "SAME K env=e#": 6,
  "SAME K env=e# @X": 5,
  "SAME K env=e# stop=1": 2,
  "SAME R A K env=e# fail=X": 2,
  "rb": 5,
  "rb @X": 3,
  "rb BEFORE": 4,
  "rb BEFORE K": 3,
  "prune Y": 3,
  "lose Y": 2,
  "SAME": 3,
  "SAME @X": 2,
  "SAME S R": 6,
  "BEFORE": 2,
  "ev SAME": 3,
  "ev SAME R": 1,
  "v# app=# env=e# @X; v# K env=own# @X; v# S": 1,
  "v# K app=# @a; v# app=# env=e# @X; v# S": 1,
  "v# R app=#": 2,
  "v# app=# env=e# @X": 4,
  "v# R app=# env=e# @X": 4,
  "v# app=# env=e# fail=X": 2,
  "v# R K app=# drop=env": 1,
};
const LENGTH = 10;

/**
 * All hosts return at the end, so that their catch-ups are part of the result.
 * @param executable the program of all hosts, if it is not this one.
 */
export async function playFileSequence(seed: number, executable?: Executable): Promise<Act[]> {
  const dice = new Dice(seed, "kept files");
  const payloads = Array.from({ length: LENGTH + 1 }, (_, index) => `v${index + 1} R app=1; `).join("");
  const player = new Player(["a", "b", "c"], parseSequence(`${payloads}join d`));
  if (executable !== undefined) player.world.hosts.forEach((host) => host.installOld(executable));
  await player.start();
  const play = async (sequence: string) => {
    for (const step of sequence === "" ? [] : parseSequence(sequence)) await player.play(step);
  };
  await play(dice.pick(STARTS));
  for (let index = 0; index < LENGTH; index++) await play(nextOperation(dice, player.acts, index + 2));
  await play(returnOfAll(player.acts));
  return player.acts;
}

/** @returns "" if the chosen operation is impossible. */
function nextOperation(dice: Dice, acts: readonly Act[], number: number): string {
  const live = liveHosts(acts.at(-1)!.after);
  const down = hostsAway(acts).filter((host) => acts.at(-1)!.after.has(host));
  const [operation, [host, { version }]] = [dice.weighted(OPERATIONS), dice.pick(live)];
  const payloads = acts.flatMap(({ runs }) => runs).filter((run) => run.host === host).map((run) =>
    run.version.payload
  );
  if (operation === "up") return returnOfAll(acts);
  if (operation === "down X" && live.length === 1 || operation.includes("Y") && down.length === 0) return "";
  if (operation === "join d" && acts.some(({ after }) => after.has("d"))) return "";
  return operation.replaceAll("#", `${number}`).replaceAll("X", host).replace("Y", down[0]!)
    .replace("SAME", version?.payload ?? "v1")
    .replace("BEFORE", payloads.findLast((payload) => payload !== version?.payload) ?? "v1");
}

/** Includes the hosts that the cluster has forgotten. */
function hostsAway(acts: readonly Act[]): string[] {
  const hosts = new Set(acts.flatMap(({ after }) => [...after.keys()]));
  return [...hosts].filter((host) => !acts.at(-1)!.after.get(host)?.isUp);
}

function returnOfAll(acts: readonly Act[]): string {
  return hostsAway(acts).map((host) => `up ${host}`).join("; ");
}
