/** Implements `serf handlers test`, which shows the handlers that an event would trigger. */
import { allTagsOf } from "../../checks/copies.ts";
import { readChecks } from "../../agent/agent_tags.ts";
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import { ConfigError, toConfigError } from "../../support/config_error.ts";
import { readSettings } from "../../agent/config/config_validate.ts";
import { type EventHandler, handlersFor, hasTags } from "../../handlers/event_handler.ts";
import { sampleEvent } from "../../handlers/sample_event.ts";
import { scriptEnvironment, scriptInput, type TaggedNode } from "../../handlers/script_input.ts";
import { runScriptFor } from "../../handlers/script_runner.ts";
import { LOG_LEVEL_NAMES } from "../../agent/log/log_format.ts";
import { readTagsFile } from "../../agent/tags_file.ts";
import type { LogLevel } from "../../base/ports.ts";
import { printableLine, printableLines, printableText } from "../../base/printable.ts";
import type { Platform } from "../../platform/platform.ts";
import type { SerfEvent } from "../../serf/events.ts";
import { decodeText } from "../../wire/text.ts";
import { clusterVariables, type Variables, withScriptVariables } from "../../daemon/script_variables.ts";
import { existingDirectory } from "../chosen_agent.ts";
import { type Command, CommandFailure, defineCommand, UsageFailure } from "../command.ts";
import { configFailure } from "../../daemon/validate/config_failure.ts";
import { flag, type ParsedFlags } from "../flags.ts";
import agent, { readCommandLine } from "./agent.ts";

/** The `serf agent` flags that affect event handlers. `serf handlers test` accepts them too. */
const AGENT_FLAGS = [
  "cluster",
  "config-file",
  "config-dir",
  "event-handler",
  "node",
  "tag",
  "tags-file",
  "role",
];

const test = defineCommand<Platform>({
  name: "handlers",
  args: "test [options] event [payload]",
  about: [
    "Shows which event handlers this member would run for an event. It also shows each handler's " +
    "environment variables and standard input. Write the event as 'user:NAME', 'query:NAME' or a member " +
    "event such as 'member-join'. For a member event, the command pretends that this node is the one " +
    "joining, leaving or failing.",
    "Pass the same -cluster, -config-file, -config-dir, -event-handler, -node, -tag and -tags-file flags " +
    "that you pass to 'serf agent'. The command doesn't need a running agent, and assumes that all health " +
    "checks pass. It runs the handlers only if you add -run.",
  ],
  flags: [
    flag("run", "bool", "", "Also run the handlers, one at a time, and print what the agent would log."),
    ...agent.spec.flags.filter(({ name }) => AGENT_FLAGS.includes(name)),
  ],
}, async ({ flags, platform }) => {
  const [name, payload = ""] = flags.rest;
  if (name === undefined || flags.rest.length > 2) throw new UsageFailure("");
  const { self, eventHandlers, variables } = await readConfiguration(flags, platform);
  const event = sampleEvent(name, payload, self);
  if (event === undefined) {
    throw new CommandFailure(
      `Invalid event '${name}': use user:NAME, query:NAME or a member event such as member-join`,
    );
  }
  const matching = handlersFor(event, eventHandlers);
  const running = matching.filter(({ tags }) => hasTags(self, tags));
  const others = matching.filter((handler) => !running.includes(handler));
  platform.ui.out(printableText(report(event, self, running, others, variables)));
  return flags.bool("run") === true
    ? await runAll(running, event, self, withScriptVariables(platform, variables))
    : 0;
});

/** Requires `test` as the first argument. */
export default {
  ...test,
  run: ([action, ...args], platform) => test.run(action === "test" ? args : [], platform),
} satisfies Command<Platform>;

async function readConfiguration(
  flags: ParsedFlags,
  platform: Platform,
): Promise<
  Pick<AgentSettings, "eventHandlers"> & { readonly self: TaggedNode; readonly variables: Variables }
> {
  const flagged = readCommandLine(flags);
  const cluster = flagged.configPaths === undefined ? platform.env("SERF_CLUSTER") : undefined;
  const commandLine = cluster
    ? { ...flagged, configPaths: [existingDirectory(cluster, { flags, platform })] }
    : flagged;
  try {
    const settings = readSettings(commandLine, platform, () => {});
    const { nodeName, tags, tagsFile, eventHandlers } = settings;
    const stored = tagsFile === "" ? undefined : readTagsFile(tagsFile, platform.files);
    const own = stored ?? tags;
    const checked = allTagsOf(await readChecks(settings, own, platform.files));
    const variables = await clusterVariables(settings, platform);
    return { eventHandlers, variables, self: { name: nodeName, tags: new Map([...own, ...checked]) } };
  } catch (error) {
    const cause = error instanceof ConfigError ? error : toConfigError("", error);
    const lines = await configFailure(cause, commandLine, platform);
    throw new CommandFailure(lines.join("\n"), { cause: error });
  }
}

/**
 * Lists the event handlers that run for an event, and the data that they receive.
 * @param others handlers that match the event, but need tags that this node does not have.
 */
function report(
  event: SerfEvent,
  self: TaggedNode,
  running: readonly EventHandler[],
  others: readonly EventHandler[],
  variables: Variables,
): string {
  const environment = { ...scriptEnvironment(event, self), ...variables };
  const input = scriptInput(event);
  return [
    running.length === 0
      ? "No handler runs here.\n"
      : section("These handlers run here", running.map(describe)),
    section("These handlers need other tags", others.map(describe)),
    section("Environment", Object.entries(environment).map((entry) => entry.join("="))),
    section("Standard input", decodeText(input, 0, input.length).split("\n").slice(0, -1)),
  ].join("");
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? "" : `${title}:\n${lines.map((line) => `    ${line}\n`).join("")}`;
}

/** Formats an event handler with its conditions, such as `./backup.sh (role=db, on one member only)`. */
function describe({ script, tags, once, signers }: EventHandler): string {
  const conditions = Array.from(tags, (tag) => tag.join("="));
  if (once) conditions.push("on one member only");
  if (signers !== undefined) conditions.push("signed versions only");
  return printableLine(script) + (conditions.length === 0 ? "" : ` (${conditions.join(", ")})`);
}

/**
 * Runs event handlers one at a time. Ctrl-C stops the running handler and skips the others.
 * @returns the exit code: 1 if a handler failed.
 */
async function runAll(
  running: readonly EventHandler[],
  event: SerfEvent,
  self: TaggedNode,
  platform: Platform,
): Promise<number> {
  const log = (level: LogLevel, text: string, lines = "") =>
    platform.ui.out(`[${LOG_LEVEL_NAMES[level]}] ${printableLines(text + lines)}\n`);
  const logger = { enabled: () => true, log };
  let failures = 0;
  let isInterrupted = false;
  for (const handler of running) {
    if (handler.signers !== undefined) {
      const reason = "the test event is not signed. Use 'serf rollout' with a signed version";
      platform.ui.out(`==> Not running ${printableLine(handler.script)}: ${reason}\n`);
      failures++;
      continue;
    }
    platform.ui.out(`==> Running ${printableLine(handler.script)}\n`);
    const abort = new AbortController();
    const stopListening = platform.onSignal("SIGINT", () => {
      isInterrupted = true;
      abort.abort(new Error("interrupted"));
    });
    const { failure, answered } = await runScriptFor(
      event,
      handler,
      self,
      platform,
      logger,
      () => false,
      abort,
    );
    await answered;
    stopListening();
    if (failure !== "") failures++;
    if (isInterrupted) break;
  }
  return failures === 0 ? 0 : 1;
}
