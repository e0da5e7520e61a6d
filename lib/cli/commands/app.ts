/** Defines `serf app`, which manages applications. Its subcommands are implemented in lib/cli/app. */
import { AppError } from "../../app/app.ts";
import type { Platform } from "../../platform/platform.ts";
import { add, remove } from "../app/add_and_remove.ts";
import { env } from "../app/env.ts";
import { DEFAULT_LINES, logs } from "../app/logs.ts";
import { run } from "../app/run.ts";
import { call, serve } from "../app/steps.ts";
import { type CommandContext, CommandFailure, defineCommand, UsageFailure } from "../command.ts";
import { flag } from "../flags.ts";
import { RPC_FLAGS } from "../rpc_options.ts";

interface Action {
  /** @param args those after the name of the application. */
  readonly run: (context: CommandContext<Platform>, app: string, args: readonly string[]) => Promise<number>;
  readonly argsMax: number;
  /** Those of {@linkcode OWN_FLAGS} that it takes. */
  readonly flags?: readonly string[];
}

const ACTIONS: ReadonlyMap<string, Action> = new Map([
  ["add", { run: add, argsMax: Infinity, flags: ["dry-run", "host", "signers"] }],
  ["remove", { run: remove, argsMax: 0 }],
  ["run", { run, argsMax: Infinity }],
  ["logs", { run: logs, argsMax: 1, flags: ["exclude", "n", "node"] }],
  ["env", { run: env, argsMax: 0 }],
  // Only the files that `add` writes use these two.
  ["call", { run: call, argsMax: 2 }],
  ["serve", { run: serve, argsMax: Infinity }],
]);

const OWN_FLAGS = [
  flag(
    "dry-run",
    "bool",
    "",
    "With 'add', print the files that would be written, without changing anything.",
  ),
  flag(
    "exclude",
    "list",
    "=TEXT",
    "With 'logs', hide the lines that contain this text. Hidden lines don't count toward -n. May be repeated.",
  ),
  flag(
    "host",
    "text",
    "=DOMAIN",
    "With 'add', the 'Host' header that HTTP health checks send. The value is remembered until you pass a " +
      "new one. Pass an empty value to clear it.",
  ),
  flag("n", "int", `=${DEFAULT_LINES}`, "With 'logs', the number of lines to show."),
  flag("node", "list", "=NAME", "With 'logs', show only this member's logs. May be repeated."),
  flag(
    "signers",
    "text",
    "=PATH",
    "With 'add', accept only versions signed by a key in this allowed-signers file. The value is remembered. " +
      "Pass 'none' to stop requiring signatures.",
  ),
];

export default defineCommand<Platform>({
  name: "app",
  args: "add|env|logs|remove|run [options] name [process ... | command]",
  about: [
    "Sets up and manages an application that has a Procfile. The examples below use an application named " +
    "'shop'.",
    "'serf app add shop web=8080/health worker' prepares this host to run the application. It writes the " +
    "systemd units, and configures the agent's health checks and event handlers. Run the command as root " +
    "on each host. To change the list of processes later, run it again.",
    "Each process that you list corresponds to a line in the Procfile, and becomes a service such as " +
    "'shop-web'. Write a process as 'NAME' or 'NAME=PORT'. For an HTTP health check, write " +
    "'NAME=PORT/PATH'. If the process is meant to listen only on loopback, write 'NAME=127.0.0.1:PORT'.",
    "Once the hosts are prepared, deploy a version with " +
    "'serf rollout -retain -auto-rollback -file=app.tar.gz -file=.env shop v1'. " +
    "The tar archive must contain the Procfile. The optional '.env' file sets environment variables.",
    "'serf app logs shop' prints the latest log lines from all hosts in chronological order. Add a " +
    "process name to see only that process's logs.",
    "'serf app run shop ./manage.py shell' runs a command on this host, with the same user, directory and " +
    "environment variables as the running version. If you omit the command, it starts a shell. Serf's own " +
    "flags must come before the application name. The command gets its own /tmp, which is deleted when " +
    "the command exits. To keep a file, write it to standard output or to /var/lib/serf-apps/shop/data.",
    "'serf app env shop' prints the '.env' file of the version that is running on this host. It requires root.",
    "'serf app remove shop' stops the application on this host, but keeps its data.",
  ],
  flags: [...OWN_FLAGS, ...RPC_FLAGS],
}, async (context) => {
  const [name = "", app, ...args] = context.flags.rest;
  const action = ACTIONS.get(name);
  if (action === undefined || app === undefined || args.length > action.argsMax) throw new UsageFailure("");
  const stray = OWN_FLAGS.find((each) =>
    context.flags.get(each.name) !== undefined && !action.flags?.includes(each.name)
  );
  if (stray !== undefined) throw new CommandFailure(`-${stray.name} does not go with ${name}. Remove it`);
  try {
    return await action.run(context, app, args);
  } catch (error) {
    throw error instanceof AppError ? new CommandFailure(error.message, { cause: error }) : error;
  }
});
