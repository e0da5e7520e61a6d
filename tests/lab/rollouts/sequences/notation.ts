/**
 * A short notation for sequences of commands with one name, such as `v1 R; v2 R fail=b; rb`.
 *
 * | step | meaning |
 * |---|---|
 * | `v2` | `serf rollout NAME v2` |
 * | `rb`, `rb v1` | `serf rollback NAME`, also with a version |
 * | `ev v2` | `serf event NAME v2` |
 * | `restart` | `serf app restart NAME` |
 * | `paste` | the rollback that the last command suggested |
 * | `join c`, `down c`, `up c` | a new host joins; a host leaves; it returns |
 * | `prune c` | `serf force-leave -prune c` |
 * | `lose a` | `a` loses its disk, and starts again |
 * | `nobuild a` | until `fix a`, `prepare` fails on `a` |
 * | `break v1` | from now on, each run of v1 fails |
 * | `full a`, `fix a`, `sick a` | each run on `a` fails; no longer; each run fails, and its check fails now |
 * | `crash a` | the version on `a` fails while the rollout before this step observes its last host |
 * | `only c v1` | `only_if` skips `c` for all versions but v1 |
 * | `keep 5` | all hosts have `files_versions_kept` set to 5, from the start |
 * | `forget` | no live member remembers the rollouts that it has only heard of |
 *
 * | word in a command | meaning |
 * |---|---|
 * | `R`, `S`, `A`, `K` | `-retain`, `-skip-current`, `-auto-rollback`, `-keep-files` |
 * | `D` | no `-retain` flag. A rollout with neither `R` nor `D` has `-retain=false` |
 * | `@a,b`, `max=1` | `-node`, `-max-failures` |
 * | `tag=v1` | `-tag 'version=^v1$'`. Each handler of the sequence then begins by setting that tag |
 * | `app=2`, `env=e2` | `-file=app` and `-file=.env` with this content: the code and the secret |
 * | `drop=env` | `-drop=.env` |
 * | `x22` | so many times |
 * | `fail=a` | the command's first run on `a` fails, and the check of `a` fails until a run succeeds |
 * | `die=a` | `a` dies after it has begun the version |
 * | `nobuild` | during the command, `prepare` fails on each host |
 * | `stop=1` | the user presses Ctrl-C while the rollout observes its first host |
 * | `upto=1`, `upto=0` | the rollout stays open: it observes its first host; it sends files, or waits |
 */

const FLAGS = { R: "-retain", S: "-skip-current", A: "-auto-rollback", K: "-keep-files" } as const;
const SETTINGS = ["max", "tag", "app", "env", "drop", "fail", "die", "upto", "stop", "crash"] as const;
const INCIDENTS = [
  "join",
  "down",
  "up",
  "prune",
  "lose",
  "nobuild",
  "break",
  "full",
  "fix",
  "sick",
  "only",
  "keep",
  "forget",
  "paste",
] as const;

export type Flag = typeof FLAGS[keyof typeof FLAGS];

export interface Order extends Readonly<Partial<Record<typeof SETTINGS[number], string>>> {
  readonly kind: "rollout" | "rollback" | "event" | "restart";
  readonly text: string;
  /** Undefined for a restart, and for a rollback without a version. */
  readonly payload: string | undefined;
  readonly flags: readonly Flag[];
  /** Empty without `-node`. */
  readonly nodes: readonly string[];
  readonly cannotBuild: boolean;
  readonly retainsByDefault: boolean;
}

export interface Incident {
  readonly kind: typeof INCIDENTS[number];
  readonly text: string;
  readonly words: readonly string[];
}

export type Step = Order | Incident;

export function isOrder(step: Step): step is Order {
  return "flags" in step;
}

/** @throws {Error} for a word that the notation lacks. */
export function parseSequence(sequence: string): Step[] {
  const texts = sequence.replace(/\s*;\s*crash /g, " crash=").split(";").map((text) => text.trim());
  return texts.flatMap((text) => {
    const [, once = text, count = 1] = /^(.*) x(\d+)$/.exec(text) ?? [];
    return Array<Step>(Number(count)).fill(parseStep(once));
  });
}

export function parseStep(text: string): Step {
  const [first = "", ...words] = text.split(/\s+/);
  const kind = INCIDENTS.find((each) => each === first);
  // A version can be called `fix` too.
  const hasFlags = words.some((word) => word === "nobuild" || /^[A-Z]$|[=@]/.test(word));
  if (kind !== undefined && !hasFlags) return { kind, text, words };
  if (first === "ev") return orderOf("event", text, words[0], words.slice(1));
  if (first === "restart") return orderOf("restart", text, undefined, words);
  if (first !== "rb") return orderOf("rollout", text, first, words);
  const hasVersion = /^[a-z0-9][^=]*$/.test(words[0] ?? "") && words[0] !== "nobuild";
  return orderOf("rollback", text, hasVersion ? words.shift() : undefined, words);
}

function orderOf(kind: Order["kind"], text: string, payload: string | undefined, words: string[]): Order {
  const order = {
    kind,
    text,
    payload,
    flags: [] as Flag[],
    nodes: [] as string[],
    cannotBuild: false,
    retainsByDefault: false,
  };
  for (const word of words) {
    const [key, value] = word.split("=");
    if (Object.hasOwn(FLAGS, word)) order.flags.push(FLAGS[word as keyof typeof FLAGS]);
    else if (word.startsWith("@")) order.nodes = word.slice(1).split(",");
    else if (word === "D") order.retainsByDefault = true;
    else if (word === "nobuild") order.cannotBuild = true;
    else if (SETTINGS.some((each) => each === key) && value) Object.assign(order, { [key!]: value });
    else throw new Error(`Unknown word '${word}' in '${text}'`);
  }
  return order;
}
