/** Builds the input of a rollback from a short notation. */

export const at = (stamp: number) => ({ stamp, log: 1, number: 0 });

export function identity(word: string) {
  const [version, files = ""] = word.split("+");
  return { version, files };
}

/**
 * Reads runs such as `v2+ab@20:failed:repair`: a version, its files, its stamp, and further words. A run is a release
 * that has succeeded, unless these words say otherwise. With `led`, its leader has recorded the outcome.
 */
export function runsOf(text: string) {
  return text.split(" ").filter(Boolean).map((word) => {
    const [head, ...words] = word.split(":");
    const [name, stamp] = head.split("@");
    const among = (...choices: string[]) => choices.find((choice) => words.includes(choice));
    return {
      ...identity(name),
      ...stamp && { revision: at(Number(stamp)) },
      state: among("failed", "running") ?? "ok",
      intent: among("repair", "rollback", "catch-up") ?? "release",
      isTakenBack: words.includes("marked"),
      ...words.includes("led") && { release: { namedFiles: [], isSelection: false } },
      ...words.includes("current") && { wasCurrent: true },
    };
  });
}

function member(text: string, more = {}) {
  const runs = runsOf(text);
  const own = runs.filter(({ intent, revision }) => intent === "release" && revision);
  return {
    runs,
    releases: own.map(({ version, files, revision, release }) => ({
      version,
      files,
      revision,
      isTarget: true,
      ...release,
    })),
    outcomes: [],
    heard: [],
    running: [],
    hasRetained: true,
    takesFiles: runs.some(({ files }) => files),
    isCurrent: runs.at(-1)?.state === "ok",
    wasSkipped: false,
    isSaved: true,
    ...more,
  };
}

/** @param hosts the runs of each selected host. `known` are the releases that only the leader knows. */
export function historyOf(
  {
    hosts,
    known = "",
    targets,
    running = [],
    heard = "",
    value,
    selected,
    hasOtherTargets,
    outcomes = [],
    ...more
  },
) {
  const leader = {
    ...member(known, { running: running.map(at) }),
    runs: [],
    outcomes,
    heard: runsOf(heard).map(({ version, revision }) => ({ version, stamp: revision.stamp })),
  };
  leader.releases = leader.releases.map((release) => ({ ...release, ...targets && { targets } }));
  return {
    name: "deploy",
    hosts: new Map(Object.entries(hosts).map(([name, host]) => [name, member(...[host].flat())])),
    others: [leader],
    unanswered: [],
    absent: [],
    away: more.absent ?? [],
    selected: selected && new Set(selected),
    hasOtherTargets,
    value: value && runsOf(value)[0],
    ...more,
  };
}

export const text = ({ version, files }) => files ? `${version}+${files}` : version;
