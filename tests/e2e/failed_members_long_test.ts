/** How long an agent searches for a failed member after a restart. The member returns without a join address. */
import { eventually, PATIENCE_MS, type RunningAgent, sleep } from "../lab/agents.ts";
import { type Pair, testPairs } from "../support/agent_pair.ts";
import { FakeTime, needingFakeTime } from "../support/fake_time.ts";

const RETRY = { retry_interval: "2s" };

/** Kills the peer, and then the agent, once its snapshot has the failure. */
async function failBoth(pair: Pair, { agent, peer }: Record<string, RunningAgent>): Promise<void> {
  await peer.kill();
  const isSaved = () => Deno.readTextFileSync(`${pair.directory}/state/snapshot`).includes("failed-at: peer");
  await eventually("the failure is saved", PATIENCE_MS, isSaved);
  await agent.signal("SIGTERM");
}

async function expectReturn(pair: Pair, options: object): Promise<void> {
  await pair.startAgent(options);
  await sleep(8_000);
  await pair.startPeer();
  await pair.untilTogether();
}

function clockIn1970({ directory }: Pair): FakeTime {
  const time = new FakeTime(`${directory}/time`);
  time.setOffset(600 - Math.floor(Date.now() / 1_000));
  return time;
}

testPairs("e2e: after a restart, a failed member is contacted", 219, {
  async "for as long as its tag's reconnect_timeout says"(pair) {
    const options = { ...RETRY, reconnect_timeout: "2s", reconnect_timeout_by_tag: { "role=db": "1h" } };
    await failBoth(pair, await pair.form(options));
    await expectReturn(pair, options);
  },
});

const WRONG_CLOCK = needingFakeTime("e2e: after a restart with a wrong clock, a failed member is contacted");

testPairs(WRONG_CLOCK.name, 219, {
  async "even if one boot in between was in 1970"(pair) {
    await failBoth(pair, await pair.form(RETRY));
    await (await pair.startAgent(RETRY, clockIn1970(pair).env)).signal("SIGTERM");
    await expectReturn(pair, RETRY);
  },

  async "even if it failed while the agent's clock showed 1970"(pair) {
    await failBoth(pair, await pair.form(RETRY, clockIn1970(pair).env));
    await expectReturn(pair, RETRY);
  },
}, WRONG_CLOCK.ignore);
