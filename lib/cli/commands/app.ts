import { AppError } from "../../app/app.ts";
import type { Platform } from "../../platform/platform.ts";
import { add, remove } from "../app/add_and_remove.ts";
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
  ["add", { run: add, argsMax: Infinity, flags: ["dry-run", "host"] }],
  ["remove", { run: remove, argsMax: 0 }],
  ["run", { run, argsMax: Infinity }],
  ["logs", { run: logs, argsMax: 1, flags: ["n", "node"] }],
  // Only the files that `add` writes use these two.
  ["call", { run: call, argsMax: 2 }],
  ["serve", { run: serve, argsMax: Infinity }],
]);

const OWN_FLAGS = [
  flag("dry-run", "bool", "", "With add: print the files, and change nothing."),
  flag(
    "host",
    "text",
    "=DOMAIN",
    "With add: the header Host of the checks by HTTP. It stays until you give another, or an empty one.",
  ),
  flag("n", "int", `=${DEFAULT_LINES}`, "With logs: the number of lines."),
  flag("node", "list", "=NAME", "With logs: ask only this member. May be repeated."),
];

export default defineCommand<Platform>({
  name: "app",
  args: "add|logs|remove|run [options] name [process ... | command]",
  about: [
    "'serf app add shop web=8080/health worker' prepares this host for the application shop: it writes systemd units, " +
    "and the agent's checks and handlers. Run it as root on each host, and again to change the processes. A process " +
    "is a line of the Procfile: NAME, NAME=PORT, or NAME=PORT/PATH for a check by HTTP. It becomes a service, such " +
    "as shop-web. Write NAME=127.0.0.1:PORT if it is meant to listen only on loopback.",
    "Then deploy a tar archive that has the Procfile, and perhaps a file with variables: " +
    "'serf rollout -retain -auto-rollback -file=app.tar.gz -file=.env shop v1'.",
    "'serf app logs shop' prints the last lines from all hosts, in the order of their times. You can add the name of a process.",
    "'serf app run shop ./manage.py shell' runs a command on this host, with the user, the directory and the variables " +
    "of the running version. Without a command, it starts a shell. Flags end at the name.",
    "'serf app remove shop' stops the application on this host, and keeps its data.",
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
