/** What the screen of a rollout prints while a service crashes in a loop. */
import { ProgressScreen } from "../../../lib/cli/deploy/progress_screen.ts";
import { parseFlags } from "../../../lib/cli/flags.ts";
import { excerptOf } from "../../../lib/deploy/model/log_lines.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { FakePlatform } from "./fake_platform.ts";

const LOGS = {
  "journalctl": (n) => [
    `Dec 29 10:00:0${n} web1 python3[41${n}]: KeyError: 'DATABASE_URL'`,
    `Dec 29 10:00:0${n} web1 systemd[1]: web.service: Scheduled restart job, restart counter is at ${n}.`,
    `Dec 29 10:00:0${n} web1 systemd[1]: web.service: Consumed 1.${n}4s CPU time.`,
  ],
  "JSON": (n) => [`{"time":179850000${n}123,"pid":${n}7,"msg":"no database"}`],
  "nginx": (n) => [`2026/12/29 10:00:0${n} [emerg] 7${n}#7${n}: bind() failed`],
  "Node.js": (n) => [`2026-12-29T10:00:0${n}.12${n}Z (node:9${n}) Error: no database`],
};

for (const [kind, linesOf] of Object.entries(LOGS)) {
  Deno.test(`A crash loop's explanation is printed once, and after that only its new lines: ${kind}`, () => {
    const fake = new FakePlatform();
    const screen = new ProgressScreen({ platform: fake.platform, flags: parseFlags([], []) });
    const show = (explanation) => {
      const host = {
        member: "web1",
        step: "checking",
        failure: "",
        durationMs: 0,
        lastLine: "",
        explanation,
      };
      screen.show({ results: [], running: [host], waiting: "" }, 0, 1);
    };
    for (const n of [1, 2, 3]) show(linesOf(n));
    equal(fake.stderr.match(/It explains/g).length, 1);
    for (const status of [1, 2]) show([...linesOf(4), `exit status ${status}`]);
    match(fake.stderr, /It explains:\n {2}\| exit status 1\n.*It explains:\n {2}\| exit status 2\n$/);
  });
}

Deno.test("An excerpt ends with the service's last line and its exit, or else with systemd's last lines", () => {
  for (const prefix of ["", "Dec 29 10:00:00 web1 systemd[1]: "]) {
    const systemd = [
      "web.service: Main process exited",
      "web.service: Failed",
      "Stopped web.service - Web.",
      "Started web.service - Web.",
    ]
      .map((line) => prefix + line);
    deepEqual(excerptOf(["a", "b", "Error", ...systemd], 3), ["b", "Error", systemd[0]]);
    deepEqual(excerptOf(["Error", ...systemd], 3), ["Error", ...systemd.slice(0, 2)]);
    deepEqual(excerptOf(systemd, 3), systemd.slice(1));
  }
  deepEqual(excerptOf(["a", "b", "c"], 2), ["b", "c"]);
});
