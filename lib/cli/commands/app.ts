/** Defines `serf app`, which manages applications. Its subcommands are implemented in lib/cli/app. */
import { AppError } from "../../app/app.ts";
import { looksLikeFlag } from "../../base/shell_command.ts";
import { nearestWord } from "../../base/spelling.ts";
import type { Platform } from "../../platform/platform.ts";
import { add, remove } from "../app/add_and_remove.ts";
import { env } from "../app/env.ts";
import { ENV_FORMS } from "../app/env_hints.ts";
import { hold } from "../app/hold.ts";
import { DEFAULT_LINES, logs } from "../app/logs.ts";
import { persist } from "../app/persist.ts";
import { hintOnArguments } from "../app/restart_hints.ts";
import { run } from "../app/run.ts";
import { call, serve } from "../app/steps.ts";
import { type CommandContext, CommandFailure, defineCommand, UsageFailure } from "../command.ts";
import { flag } from "../flags.ts";
import { hideKeys } from "../hidden_key.ts";
import { printable } from "../output.ts";
import { refuseRepeatedFilter, refuseSeparateBoolean } from "../refusals.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";
import { checkTags } from "../value_checks.ts";

interface Action {
  /** @param args the arguments after the application name. */
  readonly run: (context: CommandContext<Platform>, app: string, args: readonly string[]) => Promise<number>;
  readonly argsMax: number;
  /** The {@linkcode OWN_FLAGS} that the action accepts. */
  readonly flags?: readonly string[];
}

// Load these two actions lazily, because every deployment step runs `serf app` and needs neither of them.
const status: Action["run"] = async (context, app) => (await import("../app/status.ts")).status(context, app);
const restart: Action["run"] = async (context, app) =>
  (await import("../app/restart.ts")).restart(context, app);

const ACTIONS: ReadonlyMap<string, Action> = new Map([
  ["add", { run: add, argsMax: Infinity, flags: ["disposable", "dry-run", "host", "persist", "signers"] }],
  ["persist", { run: persist, argsMax: Infinity }],
  ["remove", { run: remove, argsMax: 0 }],
  ["run", { run, argsMax: Infinity }],
  ["env", { run: env, argsMax: Infinity, flags: ["check-timeout", "dry-run", "min-healthy", "unset"] }],
  ["logs", { run: logs, argsMax: 1, flags: ["exclude", "f", "follow", "n", "node", "since"] }],
  ["status", { run: status, argsMax: 0, flags: ["format", "wide"] }],
  ["restart", {
    run: restart,
    argsMax: 0,
    flags: ["check-timeout", "dry-run", "format", "min-healthy", "node", "tag"],
  }],
  // These actions are internal. Only the scripts and units that `add` generates use them.
  ["call", { run: call, argsMax: 2 }],
  ["hold", { run: hold, argsMax: 0 }],
  ["serve", { run: serve, argsMax: Infinity }],
]);

const PUBLIC_ACTIONS = ["add", "env", "logs", "persist", "remove", "restart", "run", "status"];

/** Maps each of our commands to the names that other tools use for it. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  "app status": ["list", "ls", "ps", "info", "show"],
  "app add": ["create", "install"],
  "app remove": ["rm", "delete", "destroy"],
  "app run": ["exec", "shell"],
  "app env": ["config"],
  "rollout": ["deploy", "rollout"],
  "rollback": ["rollback"],
};

/** How to do what other tools do with these subcommands. */
const ALTERNATIVES: ReadonlyMap<string, string> = new Map([
  [
    "scale",
    "Give each worker its own Procfile line, and list them all in 'serf app add'. See 'Run several workers' in apps.md",
  ],
  ["releases", "To list the versions that were deployed, run 'serf deployed -history NAME'"],
  [
    "stop",
    "To stop a process until the next rollout or reboot, run 'sudo systemctl stop NAME-PROCESS' on its host. " +
    "To take the application off a host, use 'serf app remove'",
  ],
]);

const OWN_FLAGS = [
  flag(
    "check-timeout",
    "duration",
    "=1m",
    "With 'env' and 'restart', how long to wait for a host's health checks to pass, as in 'serf rollout'.",
  ),
  flag(
    "disposable",
    "list",
    "=PATH",
    "With 'add', a file or directory in the application's own directory that may be lost in a deployment, such " +
      "as a cache database. May be repeated. The paths are remembered. Pass an empty value to forget them.",
  ),
  flag(
    "dry-run",
    "bool",
    "",
    "With 'add', print the files that would be written, without changing anything. " +
      "With 'env' and 'restart', show the plan.",
  ),
  flag(
    "exclude",
    "list",
    "=TEXT",
    "With 'logs', hide the lines that contain this text. Hidden lines don't count toward -n. May be repeated.",
  ),
  flag("f", "bool", "", "Short for -follow."),
  flag("follow", "bool", "", "With 'logs', keep printing new lines until you press Ctrl-C."),
  {
    ...FORMAT_FLAG,
    about: "With 'status' and 'restart', the output format: text or json. The default is text.",
  },
  flag(
    "host",
    "text",
    "=DOMAIN",
    "With 'add', the 'Host' header that HTTP health checks send. The value is remembered until you pass a " +
      "new one. Pass an empty value to clear it.",
  ),
  flag(
    "min-healthy",
    "text",
    "=auto",
    "With 'env' and 'restart', the number or percentage of hosts that must stay healthy, as in 'serf rollout'.",
  ),
  flag(
    "n",
    "int",
    `=${DEFAULT_LINES}`,
    "With 'logs', the number of lines to show. With -follow, 0 shows only new lines.",
  ),
  flag("node", "list", "=NAME", "With 'logs' and 'restart', select only this member. May be repeated."),
  flag(
    "persist",
    "list",
    "=DIR",
    "With 'add', keep this directory of the application in the data directory, as 'persist' does, even before " +
      "the first deployment. May be repeated. The paths are remembered.",
  ),
  flag(
    "signers",
    "text",
    "=PATH",
    "With 'add', accept only versions signed by a key in this allowed-signers file. The value is remembered. " +
      "Pass 'none' to stop requiring signatures.",
  ),
  {
    ...flag(
      "since",
      "duration",
      "=DURATION",
      "With 'logs', show the lines from this period, such as the last 10m, 24h or 2d.",
    ),
    acceptsDays: true as const,
  },
  {
    ...flag(
      "tag",
      "list",
      " key=regexp",
      "With 'restart', select only members with a matching tag. May be repeated.",
    ),
    check: checkTags,
  },
  flag("unset", "list", "=KEY", "With 'env', remove this environment variable. May be repeated."),
  flag(
    "wide",
    "bool",
    "",
    "With 'status', also show uptime, restarts and recent exits. This is the default for a table in a terminal, " +
      "unless you supply a token.",
  ),
];

export default defineCommand<Platform>({
  name: "app",
  args: "subcommand [options] name [process ... | command]",
  refusals: [refuseRepeatedFilter, refuseSeparateBoolean],
  about: [
    "Sets up and manages an application that has a Procfile. The examples below use an application named " +
    `'shop'. The subcommands are: ${PUBLIC_ACTIONS.join(", ")}.`,
    "'serf app add shop web=8080/health worker' prepares this host to run the application. It writes the " +
    "systemd units, and configures the agent's health checks and event handlers. Run the command as root " +
    "on each host. To change the list of processes later, run it again. If you list no processes, the " +
    "host keeps the ones that it has.",
    "Each process that you list corresponds to a line in the Procfile, and becomes a service such as " +
    "'shop-web'. Write a process as 'NAME' or 'NAME=PORT'. For an HTTP health check, write " +
    "'NAME=PORT/PATH'. If the process is meant to listen only on loopback, write 'NAME=127.0.0.1:PORT'.",
    "Once the hosts are prepared, deploy a version with " +
    "'serf rollout -retain -auto-rollback -file=app.tar.gz -file=.env shop v1'. " +
    "The tar archive must contain the Procfile. The optional '.env' file sets environment variables. " +
    "Each host keeps it until you send another, so later rollouts need only the archive.",
    "'serf app status' shows the version on each host, and the health of each process. Add a name to see " +
    "only that application.",
    "'serf app restart shop' restarts the running version, one host at a time. It has the same exit codes " +
    "as 'serf rollout', and refuses if the selected hosts have different versions.",
    "'serf app logs shop' prints the latest log lines from all hosts in chronological order. Add a " +
    "process name to see only that process's logs.",
    "'serf app run shop ./manage.py shell' runs a command on this host, with the same user, directory and " +
    "environment variables as the running version. If you omit the command, it starts a shell. Serf's own " +
    "flags must come before the application name. The command gets its own /tmp, which is deleted when " +
    "the command exits. To keep a file, write it to standard output or to /var/lib/serf-apps/shop/data.",
    "'serf app env shop' prints the '.env' file of the version that is running on this host. " +
    "'serf app env shop KEY=VALUE' changes a variable on all hosts that share this file, by rolling out the " +
    "running version with the edited file. 'KEY=-' reads the value from standard input. Both forms require root.",
    "'serf app persist shop storage' moves a file or directory from the running version to the data directory, " +
    "and links it into every version on this host. It requires root, and drains and restarts the processes.",
    "'serf app remove shop' stops the application on this host, but keeps its data.",
  ],
  flags: [...OWN_FLAGS, ...RPC_FLAGS],
}, async (context) => {
  const [name = "", app, ...args] = context.flags.rest;
  const action = ACTIONS.get(name);
  if (action === undefined) throw name === "" ? new UsageFailure("") : unknownAction(name);
  // The arguments of `run` belong to another program.
  const unknown = [app ?? "", ...name === "run" ? [] : args].find(looksLikeFlag);
  if (unknown !== undefined) throw unknownFlag(unknown, name, action);
  if (app === undefined && name !== "status") throw new UsageFailure("");
  const stray = OWN_FLAGS.find((each) =>
    context.flags.get(each.name) !== undefined && !action.flags?.includes(each.name)
  );
  if (stray !== undefined) throw new CommandFailure(`-${stray.name} cannot be used with 'serf app ${name}'`);
  try {
    if (args.length > action.argsMax) throw tooManyArguments(name, app!, args);
    return await action.run(context, app ?? "", args);
  } catch (error) {
    throw error instanceof AppError ? new CommandFailure(error.message, { cause: error }) : error;
  }
}, { hasJsonFailures: true });

/** @throws {AppError} if the application name is invalid. */
function tooManyArguments(action: string, app: string, args: readonly string[]): CommandFailure {
  const hint = action === "restart" && hintOnArguments(app, args) || "'serf app -h' shows the usage";
  return new CommandFailure(`Too many arguments for 'serf app ${action}'. ${hint}`);
}

function unknownAction(word: string): CommandFailure {
  const nearest = nearestWord(word, PUBLIC_ACTIONS);
  const meant = Object.keys(SYNONYMS).find((command) => SYNONYMS[command]!.includes(word)) ??
    (nearest && `app ${nearest}`);
  const alternative = /^(?:config|env):/.test(word) ? ENV_FORMS : ALTERNATIVES.get(word);
  const hint = alternative ??
    (meant ? `Did you mean 'serf ${meant}'?` : `Use one of: ${PUBLIC_ACTIONS.join(", ")}`);
  return new CommandFailure(printable`Unknown subcommand '${hideKeys(word)}'. ${hint}`);
}

/** The flag's value is left out, because it can be a secret. */
function unknownFlag(arg: string, name: string, { flags = [] }: Action): CommandFailure {
  const typed = arg.replace(/[=\s].*/s, "");
  const nearest = nearestWord(typed.replace(/^\W+/, ""), [...flags, ...RPC_FLAGS.map((each) => each.name)]);
  const hint = nearest === undefined ? "'serf app -h' lists the flags" : `Did you mean -${nearest}?`;
  return new CommandFailure(printable`Unknown flag ${hideKeys(typed)} for 'serf app ${name}'. ${hint}`);
}
