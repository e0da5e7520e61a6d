/** Generates the manual page serf(1), in roff with the man macros. */
import type { FlagSpec } from "../../../lib/cli/flags.ts";
import type { AgentOption } from "../../../lib/agent/config/agent_option.ts";
import { AGENT_OPTIONS } from "../../../lib/agent/config/agent_options.ts";
import { type CommandDoc, GENERATED } from "./command_docs.ts";

/** The configuration keys that a running agent can reload. */
const RELOADED = Object.values<AgentOption>(AGENT_OPTIONS).flatMap(({ key, reload }) =>
  reload && key ? [key] : []
);

/** The last sections of the manual page. */
const CLOSING: readonly (readonly [title: string, blocks: readonly string[]])[] = [
  ["EXIT STATUS", [
    tagged("0", "Success."),
    tagged(
      "1",
      "Failure. The error is on standard output. Errors about flags are on standard error. For 'serf doctor': warnings.",
    ),
    tagged("2", "'serf doctor' has found errors."),
    tagged("3", "'serf doctor' was not able to check the cluster."),
    tagged("78", "'serf agent', with a service manager: the configuration has a fault."),
    tagged("127", "Unknown command, or no command."),
    tagged("130, 143", "'serf agent': SIGINT or SIGTERM has ended the start."),
    tagged("141", "The reader of the output has closed the pipe."),
  ]],
  ["ENVIRONMENT", [
    tagged(
      "SERF_CLUSTER",
      "The cluster for commands without -cluster and -rpc-addr. 'serf agent' ignores it.",
    ),
    tagged(
      "SERF_RPC_ADDR",
      "The RPC address of the agent for commands without -rpc-addr. 'serf agent' ignores it.",
    ),
    tagged("SERF_RPC_AUTH", "The RPC token for commands without -rpc-auth. 'serf agent' ignores it."),
    tagged("SERF_RPC_AUTH_FILE", "The path of a file with the RPC token, if SERF_RPC_AUTH is not set."),
    tagged(
      "SERF_TOKEN_DIR",
      "The agent's token_dir, for commands that are given no token. The default is /run/serf.",
    ),
  ]],
  ["FILES", [
    tagged(
      "/etc/serf/*.json",
      "The configuration of the agent in the systemd service: one JSON object per file, in alphabetical order. Later " +
        "files override earlier ones.",
    ),
    tagged("/etc/serf@NAME/*.json", "The same for the cluster NAME, whose service is serf@NAME."),
  ]],
  ["SIGNALS", [
    tagged("SIGINT", "The agent leaves the cluster and exits, unless skip_leave_on_interrupt is set."),
    tagged("SIGTERM", "The agent exits. It leaves the cluster first if leave_on_terminate is set."),
    tagged(
      "SIGHUP",
      `The agent reads its configuration files again. These options can change: ${RELOADED.join(", ")}.`,
    ),
    tagged("SIGUSR1, SIGUSR2", "The agent prints its metrics on standard error."),
  ]],
  ["EXAMPLES", [
    example("Start two members of one cluster", [
      "serf agent -node=a -bind=10.0.0.1",
      "serf agent -node=b -bind=10.0.0.2 -join=10.0.0.1",
    ]),
    example("List the live members as JSON", ["serf members -status=alive -format=json"]),
    example("Encrypt the traffic between members", [
      "serf init -access=group # on the first host; prints a secret",
      "serf init -join=-       # on each further host; paste the secret",
      "systemctl restart serf",
    ]),
  ]],
  ["SEE ALSO", ["systemd.service(5), journalctl(1)\n"]],
];

/**
 * @param release the version without the commit.
 * @returns the manual page. It has no date, so that the same commands give the same page.
 */
export function manPage(commands: readonly CommandDoc[], release: string): string {
  return [
    `.\\" ${GENERATED}\n`,
    `.TH SERF 1 "" "serf ${escape(release)}" "User Commands"\n`,
    section("NAME", ["serf \\- cluster membership, failure detection and orchestration\n"]),
    section("SYNOPSIS", [
      ".B serf\n[\\fB\\-\\-version\\fR] [\\fB\\-\\-help\\fR] \\fIcommand\\fR [\\fIarguments\\fR]\n",
    ]),
    section("DESCRIPTION", [
      line(
        "An agent runs on every host of a cluster. The agents keep a list of all members, detect failed ones, and " +
          "broadcast events and queries. There is no central server. All other commands connect to an agent: the " +
          "one on the same host, or the one at -rpc-addr.",
      ),
      ".PP\n",
      line(
        "Flags start with one dash or two. A value follows after '=' or as the next argument. They can also " +
          "come after other arguments, but not after '--'. Durations are written as 500ms, 10s or 1h30m.",
      ),
    ]),
    section("COMMANDS", commands.map(commandPart)),
    ...CLOSING.map(([title, blocks]) => section(title, blocks)),
  ].join("");
}

function commandPart({ synopsis, spec }: CommandDoc): string {
  const usage = `.SS ${escape(spec.name)}\n.B serf ${escape(spec.name)}\n` + line(spec.args);
  const about = spec.about.length > 0 ? spec.about : [`${synopsis}.`];
  return [usage, ...about.map((text) => `.PP\n${line(text)}`), ...spec.flags.map(flagPart)].join("");
}

function flagPart(flag: FlagSpec): string {
  return `.TP\n\\fB\\-${escape(flag.name)}\\fR${escape(flag.hint)}\n${line(flag.about)}`;
}

function section(title: string, blocks: readonly string[]): string {
  return `.SH ${title}\n${blocks.join("")}`;
}

function tagged(term: string, text: string): string {
  return `.TP\n.B ${escape(term)}\n${line(text)}`;
}

function example(title: string, commands: readonly string[]): string {
  return `.PP\n${line(`${title}:`)}.PP\n.nf\n.RS\n${commands.map(line).join("")}.RE\n.fi\n`;
}

/** Converts a text to one line of the manual page. An empty text gives no line. */
function line(text: string): string {
  return text === "" ? "" : `${escape(text)}\n`;
}

/** Escapes what roff would change: backslashes, dashes, apostrophes, and a dot at the start of the text. */
function escape(text: string): string {
  return text.replaceAll("\\", "\\e").replaceAll("-", "\\-").replaceAll("'", "\\(aq").replace(/^\./, "\\&.");
}
