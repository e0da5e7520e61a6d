/** The shell scripts of an application: those that the agent runs, and the one that starts a process. */
import { RUNTIME_PARENT, stateDirectory } from "./app.ts";

/** The beginnings of the lines that the script `start` adds to the log of a process. */
export const STARTED_MARK = "serf: starting ";
export const EXITED_MARK = "serf: exited with code ";

/** A process without a port passes its check after this time. A process that crashes earlier never does. */
const UPTIME_S_MIN = 5;

/**
 * The agent hides the arguments of a handler in its output, so the handlers are scripts without arguments.
 * @param program the path of `serf`.
 * @returns their texts by their names.
 */
export function scriptsOf(app: string, program: string): Map<string, string> {
  const call = (step: string) => `exec ${program} app call ${app} ${step}\n`;
  const bodies = {
    prepare: call("prepare"),
    switch: call("switch"),
    logs: call("logs"),
    explain: `test -L ${stateDirectory(app)}/current || exec echo "not deployed yet"\n${call('logs "$1"')}`,
    check: checkScript(app),
    start: startScript(app),
  };
  const header = `#!/bin/sh\n# 'serf app add ${app}' overwrites this file.\n`;
  return new Map(Object.entries(bodies).map(([name, body]) => [name, header + body]));
}

function checkScript(app: string): string {
  return `test -L ${stateDirectory(app)}/current || { echo "not deployed yet"; exit 1; }
# The file exists while the process runs. It is from the future if the clock was set back.
started=/run/${RUNTIME_PARENT}/${app}-$1/started
# The application can replace it, so this neither follows a link nor enters a directory.
is_started() { test -n "$(find -P "$started" -maxdepth 0 -type f "$@" 2>/dev/null)"; }
is_started || { echo "the process does not run"; exit 1; }
is_started '(' ! -newermt '${UPTIME_S_MIN} seconds ago' -o -newermt now ')' && exit
echo "the process has run for less than ${UPTIME_S_MIN} s"
exit 1
`;
}

function startScript(app: string): string {
  return `version=$(readlink -f ${stateDirectory(app)}/current)
started=$RUNTIME_DIRECTORY/started
echo "${STARTED_MARK}$(cat "$version/label") in $version/app"
if [ ! -e "$version/run/$1" ]; then
  echo "serf: the Procfile of this version has no process $1"
  test -z "\${PORT-}" || exit 1
  touch "$started"
  exec sleep infinity
fi
# systemd sends SIGTERM to all processes, and again when this one has ended. So this one waits for the others.
trap 'while kill -0 "-$(cat "$started")"; do sleep 0.1; done; exit 0' TERM
exec 2>/dev/null
setsid sh -c 'exec 2>&1; echo $$ >"$0" && exec sh "$1"' "$started" "$version/run/$1"
code=$?
echo "${EXITED_MARK}$code"
exit "$code"
`;
}
