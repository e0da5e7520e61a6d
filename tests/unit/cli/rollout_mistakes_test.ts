/** Mistakes of the keyboard that must not deploy. Those that need the members are in tests/e2e/rollout_commands_test.ts. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import { OLDEST_SUPPORTED, RELEASE } from "../../../lib/version.ts";
import { deepEqual, match, ok } from "../../support/assert.ts";
import { fakeReport } from "../../support/fakes/reports.ts";
import { FakeAgent } from "./fake_agent.ts";

const EMPTY_TAG = /^-tag role=.* would select every member.* remove the filter/;
const EMPTY_PAYLOAD = /^The payload is empty.* omit it/;
const LIKE_A_FLAG = /looks like a flag.* put -- before it/;

const REFUSED: readonly (readonly [args: string[], reason: RegExp])[] = [
  [["rollout", "-tag", "role=", "deploy", "v1"], EMPTY_TAG],
  [["rollout", "-tag", "env=prod", "-tag", "role=web|", "deploy", "v1"], EMPTY_TAG],
  [["rollout", "-tag", "role=|web", "deploy", "v1"], EMPTY_TAG],
  [["rollout", "-tag", "role=web||db", "deploy", "v1"], EMPTY_TAG],
  [["rollout", "-retain", "deploy", ""], EMPTY_PAYLOAD],
  [["rollout", "-retain", "--", "deploy", " \n"], EMPTY_PAYLOAD],
  [["event", "-retain", "deploy", ""], EMPTY_PAYLOAD],
  [["rollout", "", "v1"], /^The name is empty/],
  [["rollout", "deploy", "--dryrun"], LIKE_A_FLAG],
  [["rollout", "deploy", "-n"], LIKE_A_FLAG],
  [["rollout", "deploy", "\u2013dryrun"], LIKE_A_FLAG],
  [["event", "-retain", "deploy", "--dryrun"], LIKE_A_FLAG],
  [["rollout", "-check-timeout=-1s", "deploy"], /^-check-timeout cannot be negative/],
  [["rollout", "-observe=-1ns", "deploy"], /^-observe cannot be negative/],
  [["rollout", "-wait=-1m", "deploy"], /^-wait cannot be negative/],
  [["rollout", "-kill", "deploy"], /^-kill requires -stop/],
  [["rollout", "-watch", "deploy", "v1"], /^-watch takes only a name/],
  [["rollout", "-stop", "-node=web1", "deploy"], /^-node cannot be used with -stop/],
  [["rollout", "-retain-minority", "deploy"], /^-retain-minority requires -retain/],
];

const ACCEPTED: readonly (readonly [args: string[], payload: string])[] = [
  [["rollout", "-retain", "deploy"], ""],
  [["rollout", "deploy", ""], ""],
  [["rollout", "deploy", "--force v2"], "--force v2"],
  [["rollout", "--", "deploy", "--dryrun"], "--dryrun"],
  [["rollout", "deploy", "--", "--dryrun"], "--dryrun"],
  [["rollout", "scale", "-1"], "-1"],
  [["rollout", "-tag", "role=^$", "deploy", "v1"], "v1"],
  [["rollout", "-tag", "role=^web(|2)$", "deploy", "v1"], "v1"],
  [["event", "deploy", "--dryrun"], "--dryrun"],
];

Deno.test("a mistake in a deployment command is rejected in one line, before any request is sent", async () => {
  for (const [args, reason] of REFUSED) {
    const { fake, requests } = new FakeAgent(() => ({ error: "the agent was asked", close: true }));
    deepEqual([await runCli(args, fake.platform), requests], [1, []], args.join(" "));
    match(fake.stdout + fake.stderr, reason);
    match(fake.stdout + fake.stderr, /^.*\n$/);
  }
});

Deno.test("a valid command that only resembles a mistake is sent to the agent", async () => {
  for (const [args, payload] of ACCEPTED) {
    const agent = agentOf(RELEASE, args[0]);
    await runCli(args, agent.fake.platform);
    const request = agent.requests.find(({ command }) => command === args[0]);
    ok(request, `${args.join(" ")}: ${agent.fake.stdout}${agent.fake.stderr}`);
    deepEqual(request.body!["Payload"], new TextEncoder().encode(payload));
  }
});

const BEGUN = { body: { Result: "true" } };

/** The agent hangs up when it gets the command `last`. */
function agentOf(version: string, last: string): FakeAgent {
  const report = { body: { Report: JSON.stringify(fakeReport("a", { version })) } };
  return new FakeAgent(({ command }) =>
    command === "report"
      ? report
      : command === "rollout-begin"
      ? BEGUN
      : command === last
      ? { close: true }
      : undefined
  );
}

Deno.test("a command that changes a deployment is refused if the agent is of an unsupported release", async () => {
  for (const args of [["rollout", "deploy", "v1"], ["rollback", "deploy"], ["app", "restart", "shop"]]) {
    const agent = agentOf("1.11.5", args[0]);
    deepEqual([await runCli(args, agent.fake.platform), agent.commands], [1, ["report"]]);
    match(agent.fake.stdout + agent.fake.stderr, /^The agent runs 1\.11\.5, .* Upgrade and restart it\n$/);
  }
  const agent = agentOf(OLDEST_SUPPORTED, "rollback");
  await runCli(["rollback", "deploy"], agent.fake.platform);
  deepEqual(agent.commands, ["report", "rollback"]);
});
