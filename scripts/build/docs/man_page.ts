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
      "Failure. The error is printed on standard output, except that flag errors go to standard error. For " +
        "'serf doctor', this code means that it found warnings.",
    ),
    tagged(
      "2",
      "'serf doctor' found errors. For 'serf rollout' and 'serf rollback', all targets succeeded, but some " +
        "selected members were left out.",
    ),
    tagged("3", "'serf doctor' could not check the cluster."),
    tagged("78", "'serf agent' was started by a service manager, and its configuration is invalid."),
    tagged("127", "The command is unknown or missing."),
    tagged("130, 143", "'serf agent' was stopped by SIGINT or SIGTERM during startup."),
    tagged("141", "The program that was reading the output closed the pipe."),
  ]],
  ["ENVIRONMENT", [
    tagged(
      "SERF_CLUSTER",
      "The cluster to use if neither -cluster nor -rpc-addr is given. 'serf agent' ignores it.",
    ),
    tagged(
      "SERF_RPC_ADDR",
      "The agent's RPC address, used if -rpc-addr is not given. 'serf agent' ignores it.",
    ),
    tagged("SERF_RPC_AUTH", "The RPC token, used if -rpc-auth is not given. 'serf agent' ignores it."),
    tagged("SERF_RPC_AUTH_FILE", "A file that contains the RPC token, used if SERF_RPC_AUTH is not set."),
    tagged(
      "SERF_TOKEN_DIR",
      "The directory where commands look for a token if none is given. It should match the agent's " +
        "token_dir option. The default is /run/serf. If this variable is set and no address is given, commands connect to " +
        "the agent that uses the directory.",
    ),
  ]],
  ["FILES", [
    tagged(
      "/etc/serf/*.json",
      "The config files of the systemd service. Each file contains one JSON object. The agent reads them in " +
        "alphabetical order, and later files override earlier ones.",
    ),
    tagged(
      "/etc/serf@NAME/*.json",
      "The config files for the cluster NAME, which runs as the serf@NAME service.",
    ),
  ]],
  ["SIGNALS", [
    tagged("SIGINT", "The agent leaves the cluster and exits, unless skip_leave_on_interrupt is set."),
    tagged("SIGTERM", "The agent exits. It leaves the cluster first if leave_on_terminate is set."),
    tagged(
      "SIGHUP",
      `The agent reloads its config files. A reload can change these options: ${RELOADED.join(", ")}.`,
    ),
    tagged("SIGUSR1, SIGUSR2", "The agent prints its metrics to standard error."),
  ]],
  ["EXAMPLES", [
    example("Start a cluster with two members", [
      "serf agent -node=a -bind=10.0.0.1",
      "serf agent -node=b -bind=10.0.0.2 -join=10.0.0.1",
    ]),
    example("List the live members as JSON", ["serf members -status=alive -format=json"]),
    example("Encrypt the traffic between members", [
      "serf init # on the first host; prints a join secret",
      "serf init -join=-       # on every other host; paste the secret",
      "systemctl restart serf",
    ]),
  ]],
  ["SEE ALSO", ["systemd.service(5), journalctl(1)\n"]],
];

/**
 * @param release the version without the commit.
 * @returns the manual page. It has no date, so that the output is reproducible.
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
        "Serf provides cluster membership, failure detection and events. You run one agent on each host, and " +
          "there is no central server. The agents keep track of all members, detect failures, and broadcast " +
          "events and queries. Most other commands connect to an agent, either on the same host or at the " +
          "address given with -rpc-addr.",
      ),
      ".PP\n",
      line(
        "Flags start with one or two dashes. Give a flag's value after '=' or as the next argument. Flags can " +
          "also come after other arguments, but not after '--'. Write durations as 500ms, 10s or 1h30m.",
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
