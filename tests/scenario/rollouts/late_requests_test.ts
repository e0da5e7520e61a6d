/** The requests that would do harm without tickets, fences and sequence numbers. The long test delays every kind. */
import { playStory, STORIES } from "./late_requests.ts";

const [STOP, NEXT, FIRST_START, END, UPLOAD, RELAPSE, RESTART] = Object.keys(STORIES);
/** The last byte of the address of `ops`. */
const OPS = 2;

for (
  const [title, kind, delayMs, isLate = () => true] of [
    [STOP, "rollout-start", 6_000],
    [NEXT, "rollout-stop", 20_000],
    [FIRST_START, "rollout-start", 6_000],
    [END, "retained-", 2_000, (to, text) => to === OPS || text.includes("retained-pull")],
    [UPLOAD, "rollout-ticket", 6_000],
    [RELAPSE, "rollout-relapse", 20_000],
    [RESTART, "rollout-plan", 20_000, renewalAfterFirstHost()],
  ]
) {
  Deno.test(`If ${kind.replace(/-$/, "-*")} is late, ${title}`, async () => {
    await playStory(title, (each, to, text) => each.startsWith(kind) && isLate(to, text) ? delayMs : 0);
  });
}

/** Selects the renewals between the end of w2's restart and the extension for the leader's own. */
function renewalAfterFirstHost() {
  let hasRestarted = false;
  return (_to, text: string) => {
    hasRestarted ||= text.includes('"restarting":["w2"]');
    return hasRestarted && /"restarting":\[("w1")?\],"awayMs":0/.test(text);
  };
}
