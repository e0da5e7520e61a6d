/** Plays a random sequence of `-keep-files` commands, in the notation of ../sequences/notation.ts. */
import { Dice } from "../dice.ts";
import { type Act, type FleetState, liveHosts } from "../sequences/act.ts";
import { parseSequence } from "../sequences/notation.ts";
import { Player } from "../sequences/player.ts";

const STARTS = [
  "v1 R app=1 env=e1",
  "v1 R app=1 env=e1; v1 K env=stage @c",
  "v1 app=1 env=stage @c; v1 app=1 env=e1 @a,b",
];
/** The operations and their weights. `#` is a new number, `X` a live host, and `SAME` that host's payload. */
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
};
const LENGTH = 8;

/** All hosts return at the end, so that their catch-ups are part of the result. */
export async function playRandomSequence(seed: number): Promise<Act[]> {
  const dice = new Dice(seed, "kept files");
  const payloads = Array.from({ length: LENGTH + 1 }, (_, index) => `v${index + 1} R app=1; `).join("");
  const player = await new Player(["a", "b", "c"], parseSequence(`${payloads}join d`)).start();
  const state = () => player.acts.at(-1)!.after;
  const play = async (sequence: string) => {
    for (const step of sequence === "" ? [] : parseSequence(sequence)) await player.play(step);
  };
  await play(dice.pick(STARTS));
  for (let index = 0; index < LENGTH; index++) await play(nextOperation(dice, state(), index + 2));
  await play(returnOfAll(state()));
  return player.acts;
}

/** @returns "" if the chosen operation is impossible. */
function nextOperation(dice: Dice, state: FleetState, number: number): string {
  const live = liveHosts(state);
  const [operation, [host, { version }]] = [dice.weighted(OPERATIONS), dice.pick(live)];
  if (operation === "up") return returnOfAll(state);
  if (operation === "down X" && live.length === 1 || operation === "join d" && state.has("d")) return "";
  return operation.replaceAll("#", `${number}`).replaceAll("X", host).replace(
    "SAME",
    version?.payload ?? "v1",
  );
}

function returnOfAll(state: FleetState): string {
  return [...state].filter(([, { isUp }]) => !isUp).map(([host]) => `up ${host}`).join("; ");
}
