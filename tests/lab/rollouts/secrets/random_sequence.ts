/** Plays a random sequence on groups of hosts that have their own secrets. site.ts describes the notation. */
import { Dice } from "../dice.ts";
import { lastRunOf, type Site, type SiteOptions, stepsOf } from "./site.ts";
import { Trial } from "./trial.ts";

const HOSTS = "hosts p1 p2 s1";
const LATE_HOSTS = ["p3", "s2", "t1"];
const STARTS = [
  "v1 R app=a1 env=E1",
  "v1 R app=a1 env=P1; v1 env=S1 @S",
  "v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P",
  "v1 R app=a1 env=E1 @shop",
  "v1 R app=a1; v1 env=P1 @P",
];
/**
 * The operations and their weights. `#` is a new number, `X` a live host, and `Y` one that is down. `GROUP` is the group
 * of `X`, `SAME` its payload, `BEFORE` its previous one, and `BUILD` the same with an ID. `OTHER` is any group, and
 * `NEW` a new host.
 */
const OPERATIONS = {
  "down X": 9,
  "up Y": 8,
  "up NEW": 8,
  "lose X": 3,
  "lose Y": 1,
  "prune Y": 2,
  "retag X OTHER": 5,
  "v# app=a#": 10,
  "v# R A app=a#": 6,
  "v# K app=a#": 2,
  "v# app=a# @GROUP": 5,
  "v# app=a# @X": 3,
  "v# app=a# @GROUP; v# S": 4,
  "v# app=a# env=E# @X; v# S": 2,
  "v# app=a# env=E#": 3,
  "v# app=a# env=E# @GROUP": 4,
  "v# app=a# fail=X": 2,
  "v# app=a# stop=1": 1,
  "v# A app=a#bad": 2,
  "v# A app=a# env=E# fail=X @GROUP": 2,
  "v# A app=a# env=E#bad ALL": 1,
  "SAME env=E#": 4,
  "SAME env=E# @shop": 2,
  "SAME env=E# @GROUP": 8,
  "SAME R K env=E# @GROUP": 1,
  "SAME env=E# @X": 4,
  "SAME env=E# @GROUP fail=X": 2,
  "SAME env=E# @GROUP stop=1": 1,
  "SAME A env=E# @GROUP fail=X": 2,
  "SAME env=E#bad @GROUP": 1,
  "SAME drop=env @GROUP": 1,
  "SAME app=a# @X": 1,
  "BEFORE env=E# @GROUP": 1,
  "appenv X E#": 3,
  "SAME": 2,
  "SAME S @GROUP": 2,
  "SAME S R": 3,
  "BEFORE": 2,
  "ev SAME": 2,
  "restart": 1,
  "rb": 8,
  "rb K": 1,
  "rb @GROUP": 4,
  "rb @X": 2,
  "rb BEFORE": 4,
  "rb BEFORE K": 1,
  "rb BEFORE @GROUP": 2,
  "rb BUILD": 2,
};
const LENGTH = 10;

/**
 * Pastes what a refusal suggests, and stops at the first violation. All hosts return at the end, so that their catch-ups
 * are judged too.
 */
export async function playRandomSequence(seed: number, options?: SiteOptions): Promise<Trial> {
  const dice = new Dice(seed, "secrets");
  const trial = new Trial([HOSTS, `up ${LATE_HOSTS.join(" ")}`, "rb v1@a1"], options);
  const play = async (sequence: string) => {
    for (const step of stepsOf(sequence).filter(Boolean)) {
      if (trial.violations.length === 0) await trial.step(step);
      if (trial.violations.length === 0 && trial.hasAdvice) await trial.step("paste");
    }
  };
  await play(`${HOSTS}; ${dice.pick(STARTS)}`);
  for (let number = 2; number < LENGTH + 2; number++) await play(nextOperation(dice, trial.site, number));
  await play(trial.site.hosts.filter(({ isUp }) => !isUp).map(({ name }) => `up ${name}`).join("; "));
  return trial;
}

function nextOperation(dice: Dice, site: Site, number: number): string {
  const live = site.hosts.filter(({ isUp }) => isUp);
  const host = dice.pick(live);
  const same = lastRunOf(host)?.payload;
  const before = host.payloads.findLast((payload) => payload !== same);
  const words: Record<string, string | undefined> = {
    "#": `${number}`,
    X: host.name,
    Y: site.hosts.find(({ isUp }) => !isUp)?.name,
    NEW: dice.pick(LATE_HOSTS.filter((name) => site.world.host(name).agent === undefined).concat("")) ||
      undefined,
    GROUP: host.spec.tags!["group"],
    OTHER: dice.pick(["P", "S", "T"]),
    SAME: same ?? site.world.runs.at(-1)?.payload,
    BEFORE: before,
    BUILD: before && `${before}@${before.replace("v", "a")}`,
  };
  const placeholder = new RegExp(Object.keys(words).join("|"), "g");
  for (;;) {
    const operation = dice.weighted(OPERATIONS);
    const isPossible = (operation.match(placeholder) ?? []).every((word) => words[word] !== undefined) &&
      (operation !== "down X" || live.length > 1) && (!operation.startsWith("appenv") || same !== undefined);
    if (isPossible) return operation.replaceAll(placeholder, (word) => words[word]!);
  }
}
