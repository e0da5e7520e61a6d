/** Generates an application's shell scripts, which are run by the agent and by the application's systemd units. */
import { restartNotice } from "../app_contract/restart_notice.ts";
import { TAKEN_PORT_TEXT } from "../app_contract/taken_port.ts";
import { NOT_RUNNING_TEXT, SHORT_UPTIME_TEXT, UPTIME_S_MIN } from "../app_contract/worker_start.ts";
import {
  type App,
  killedLink,
  publicLink,
  publicPortOf,
  recycledLink,
  RUNTIME_PARENT,
  runtimeDirectory,
  STATE_PARENT,
  stateDirectory,
} from "./app.ts";
import { bootScript } from "./boot_script.ts";
import { MAY_WAIT_VARIABLE } from "./journal.ts";
import { AT_LOCALHOST, REACH_FUNCTION } from "./listeners.ts";
import { processScripts } from "./process_scripts.ts";
import { CLOSED_FUNCTION } from "./shell.ts";
import type { AgentService } from "./units.ts";

/** Tells the `address` script that the process is meant to listen only on loopback. */
export const LOCAL_FLAG = "-l";
/** The user adds this to the `address` command if another program listens on behalf of the process. */
export const PROXY_FLAG = "-proxy";

/** How long to wait for a process to start listening. This only affects the note about listening on loopback. */
const LISTEN_S_MAX = 30;
/** How long a worker's check keeps passing after it recycles itself. Covers the restart delay and the minimum uptime. */
const RECYCLE_GRACE_S = 10;

/**
 * Returns the text of each script, keyed by name. Each handler is a separate script that takes no arguments, because
 * the agent hides handler arguments in its output.
 */
export function scriptsOf(app: App, agent: AgentService): Map<string, string> {
  const { name } = app;
  const call = (step: string) => `exec ${agent.program} app call ${name} ${step}\n`;
  const bodies = {
    prepare: call("prepare"),
    switch: call("switch"),
    logs: logsScript(call("logs")),
    explain: `${mayBeDeployed(name)} || exec echo "not deployed yet"\n${call('logs "$1"')}`,
    check: checkScript(name),
    address: addressScript(name),
    restart: restartScript(app),
    boot: bootScript(app, agent),
    ended: ENDED_SCRIPT,
    ...processScripts(name),
  };
  const header = `#!/bin/sh\n# 'serf app add ${name}' overwrites this file.\n`;
  return new Map(Object.entries(bodies).map(([name, body]) => [name, header + body]));
}

/**
 * Requests that wait for new lines run in the background, and the agent collects their output for up to 10 s. That
 * way, a wait holds up neither other requests nor the agent's shutdown, and is not reported as slow.
 */
function logsScript(call: string): string {
  return `request=$(cat)
call() {
  printf %s "$request" | ${call}}
case $request in
  *'"isForward":true'*) export ${MAY_WAIT_VARIABLE}=1; call & ;;
  *) call ;;
esac
`;
}

/** Defines `first_closed`, and ends with a command that fails if the host certainly has no version. */
function mayBeDeployed(app: string): string {
  const root = stateDirectory(app);
  return `${CLOSED_FUNCTION}\ntest -L ${root}/current || first_closed ${STATE_PARENT} ${root} >/dev/null`;
}

/** Returns a worker's health check. It is the worker's only check, so it fails if it cannot tell. */
function checkScript(app: string): string {
  return `${mayBeDeployed(app)} || { echo "not deployed yet"; exit 1; }
run=${runtimeDirectory(app, "$1")}
if first_closed /run/${RUNTIME_PARENT} "$run" >/dev/null; then
  echo "permission denied: the agent cannot enter the unit's directory in /run/${RUNTIME_PARENT}. Use RuntimeDirectoryMode=0751 or 0755"
  exit 1
fi
# The application can replace these files, so this neither follows a link nor enters a directory.
matches() { file=$1; shift; test -n "$(find -P "$file" -maxdepth 0 "$@" 2>/dev/null)"; }
# The file exists while the process runs. It is from the future if the clock was set back.
matches "$run/started" -type f '(' ! -newermt '${UPTIME_S_MIN} seconds ago' -o -newermt now ')' && exit
if matches "${
    recycledLink(stateDirectory(app), "$1")
  }" -type l -newermt '${RECYCLE_GRACE_S} seconds ago' ! -newermt now; then
  # No script runs if the unit is stopped while it waits to restart, so ask systemd. Without D-Bus, there is no answer.
  case $(timeout 1 systemctl is-active "${app}-$1" 2>/dev/null) in inactive | failed) ;; *) exit 0 ;; esac
fi
matches "$run/started" -type f || { echo "${NOT_RUNNING_TEXT}"; exit 1; }
echo "${SHORT_UPTIME_TEXT}"
exit 1
`;
}

/**
 * Returns a health check script that fails if another program would answer the main check, or if the process is no
 * longer public. The script takes the process name, the port, and optionally {@linkcode LOCAL_FLAG} and
 * {@linkcode PROXY_FLAG}.
 */
function addressScript(app: string): string {
  return `${REACH_FUNCTION}
${CLOSED_FUNCTION}
run=${runtimeDirectory(app, "$1")}
unit=${app}-$1
is_running() { test ! -L "$run/started" && test -f "$run/started"; }
# With PrivateUsers=yes, the agent sees the sockets of most users as nobody's.
sees_user() {
  test -e /proc/self/uid_map || return 0
  while read -r first _ count; do
    test "$1" -ge "$first" && test "$1" -lt $((first + count)) && return
  done </proc/self/uid_map 2>/dev/null
}
# Succeeds if sockets accept connections to 127.0.0.1, and the process has certainly opened none of them.
is_taken() {
  sockets=$(listeners "$1" | ${AT_LOCALHOST}) || return
  first_closed /run/${RUNTIME_PARENT} "$run" >/dev/null && return 1
  # A drop-in can replace the runtime directory.
  test ! -d "$run" && timeout 2 systemctl is-active --quiet "$unit" 2>/dev/null && return 1
  is_running || return 0
  uid=$(readlink "$run/uid")
  sees_user "$uid" || uid=
  foreign=$(test ! -L "$run/foreign" || readlink "$run/foreign")
  ! echo "$sockets" | while read -r _ inode owner; do
    test "$owner" != "\${uid:-$owner}" || echo "$inode"
  done | grep -qvxFe "$foreign"
}
arguments=" $* "
has_flag() { case $arguments in *" $1 "*) ;; *) return 1 ;; esac; }
! has_flag ${PROXY_FLAG} && is_taken "$2" && { echo "${TAKEN_PORT_TEXT}"; exit 1; }
has_flag ${LOCAL_FLAG} && exit
test -L "${publicLink(stateDirectory(app), "$1")}" && test "$(reach "$2")" = loopback || exit 0
echo "it listens only on loopback, unlike the version before, so no other host can connect." \\
  "Listen on 0.0.0.0, or repeat 'serf app add' with NAME=127.0.0.1:PORT"
exit 1
`;
}

/**
 * True if the installed `restart` script lists the process without a public port. An installed script may lack this
 * information.
 */
export function isLocalIn(restart: string, process: string): boolean {
  return restart.includes(`\nrestart ${process} "" `);
}

/**
 * The script runs as root. It restarts all processes in parallel and reports each restart as soon as it completes, so
 * that no process has to wait for another.
 */
function restartScript({ name: app, processes }: App): string {
  const root = stateDirectory(app);
  const restarts = processes.map((process) =>
    `restart ${process.name} "${publicPortOf(process) ?? ""}" & jobs="$jobs $!"`
  );
  return `${REACH_FUNCTION}
note_loopback() {
  for _ in $(seq ${2 * LISTEN_S_MAX}); do
    test -z "$(reach "$2")" || break
    systemctl is-active --quiet "${app}-$1" || break
    sleep 0.5
  done
  test "$(reach "$2")" != loopback || echo "$1 listens only on loopback, so no other host can connect"
}
restart() {
  killed=$(readlink "${killedLink(root, "$1")}")
  # In the usual order, it would wait for an agent that stops, and that agent for its handler.
  systemctl restart --job-mode=ignore-dependencies "${app}-$1" || return
  # The new process has to prove itself, even if the old one had just recycled itself.
  rm -f "${recycledLink(root, "$1")}"
  echo "${restartNotice(`${app}-$1`)}"
  systemctl is-enabled --quiet "${app}-$1" ||
    echo "$1 is disabled, but was started. To remove it, repeat 'serf app add' without it"
  test "$(readlink "${
    killedLink(root, "$1")
  }")" = "$killed" || echo "$1 has not stopped in time, and was killed"
  test -z "$2" || test -L "${publicLink(root, "$1")}" || note_loopback "$@"
}
jobs='' code=0
${restarts.join("\n")}
for job in $jobs; do wait "$job" || code=1; done
exit "$code"
`;
}

/** Runs after a step to report a crash or kill. A step that exits with code 1 has already printed its own error. */
const ENDED_SCRIPT = `case "$SERVICE_RESULT \${EXIT_STATUS-}" in
  success* | "exit-code 1") ;;
  oom-kill*) echo "The step $1 was killed for lack of memory" ;;
  *) echo "The step $1 was killed or has crashed ($SERVICE_RESULT \${EXIT_STATUS-}). See this host's journal" ;;
esac
`;
