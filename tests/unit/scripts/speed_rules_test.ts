/** No test of the quick tier depends on the speed of the machine, as far as its source shows. */
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { type Rule, violationsIn } from "../../../scripts/check/speed_rules.ts";
import { quickSources } from "../../../scripts/check/tiers.ts";

/** The places that break a rule, although no verdict depends on them. An entry excuses so many violations in its file. */
const EXCEPTIONS: Readonly<Record<string, readonly [count: number, why: string]>> = {
  "tests/campaign/main.ts": [4, "The command prints its progress."],
  "tests/released/stored_test.ts": [1, "It sets the agents' clocks to the day of their files."],
  "tests/support/web_farm.ts": [1, "The web servers are slow, so that a restart meets running requests."],
  "tests/support/forger.ts": [1, "It paces the floods of the full tier."],
  "tests/support/slow_link.ts": [1, "It delays the packets of the full tier."],
  "tests/unit/testing/test_network_test.ts": [1, "The timer is simulated."],
};

const SOURCES = quickSources();

Deno.test("the quick tier has no sleep, no real time, no short deadline and no repeated attempt", () => {
  const found = [...SOURCES].flatMap(([file, source]) => {
    const texts = violationsIn(file, source).map(({ text }) => text);
    const [count = 0] = EXCEPTIONS[file] ?? [];
    return texts.length < count ? [`${file}: remove its exception`] : texts.length > count ? texts : [];
  });
  deepEqual(found, [], "Mend these places, or move their tests to a file *_long_test.ts.");
});

Deno.test("the quick tier has the files that its tests import, and none that only the full tier needs", () => {
  for (const file of ["unit/main_test.ts", "support/running_child.ts", "contract/node_platform_suite.ts"]) {
    ok(SOURCES.has(`tests/${file}`), file);
  }
  for (const file of ["faults/alone/doctor_test.ts", "interop/rtt_long_test.ts", "support/attempts.ts"]) {
    ok(
      Deno.statSync(new URL(`../../${file}`, import.meta.url)).isFile && !SOURCES.has(`tests/${file}`),
      file,
    );
  }
});

const EXAMPLES: readonly (readonly [source: string, ...Rule[]])[] = [
  ["await sleep(100);", "sleep"],
  ["await new Promise((resolve) => setTimeout(resolve, 5));", "sleep"],
  ["const SOON_MS = 5; setInterval(look, SOON_MS);", "sleep"],
  ["await page.waitForTimeout(600);", "sleep"],
  ["await fetch(url, { signal: AbortSignal.timeout(150) });", "sleep"],
  ['import { setTimeout as rest } from "node:timers/promises";', "sleep"],
  ['await debian.run("serf leave && sleep 2");', "sleep"],
  ["ok(performance.now() - beganMs < 1_000, `${Date.now()}`);", "clock", "clock"],
  ['await eventually("a, b", 10_000, isReady);', "deadline"],
  [
    'const LIMIT_MS = 20_000; await child.until("ready", LIMIT_MS); await child.ended(5_000);',
    "deadline",
    "deadline",
  ],
  ["for (let attempt = 0; attempt < 3; attempt++) if (await works()) break;", "repeat"],
  ["for (let n = 1;; n++) if (await works()) break;", "repeat"],
  ["while (tries++ < 3) await once();", "repeat"],
  ['await eventually("it is ready", 60_000, isReady, 10); await child.until("ready");'],
  ["await sleep(clock, 5); await time.until(promise, 100); setTimeout(resolve, 0); setTimeout(kill, 2 * PATIENCE_MS);"],
  ['// sleep(1)\nstart("-event-handler=sleep 60"); for (let i = 0; i < 3; i++) await send(i);'],
];

Deno.test("each speed rule flags only the code that it is meant to catch", () => {
  for (const [source, ...rules] of EXAMPLES) {
    deepEqual(violationsIn("a_test.ts", source).map(({ rule }) => rule), rules, source);
  }
  equal(violationsIn("a_test.ts", "\n\nsleep(1);")[0]!.text.split(" ")[0], "a_test.ts:3:");
});
