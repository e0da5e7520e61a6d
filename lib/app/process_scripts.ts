/**
 * Generates the shell scripts that start and stop an application process. The scripts run as the application's user and
 * take the process name as an argument.
 */
import {
  killedLink,
  recycledLink,
  runtimeDirectory,
  STATE_PARENT,
  stateDirectory,
  UNIT_DIRECTORY,
  userOf,
} from "./app.ts";
import { LISTENERS_FUNCTION } from "./listeners.ts";
import { CLOSED_FUNCTION, quote } from "./shell.ts";

/** The prefixes of the lines that the `start` script adds to a process's log. */
export const STARTED_MARK = "serf: starting ";
export const EXITED_MARK = "serf: exited with code ";

/** A process that exits with code 0 after running this long is recycling itself, as PHP queue workers do. */
const RECYCLE_UPTIME_S_MIN = 30;

/**
 * Matches a Procfile line with a pipe or a `wait` command, which can exit with code 0 after its program has crashed.
 * Quoted text counts too, because it may be the argument of `sh -c`. The pattern is for `grep -E`.
 */
const HIDES_CRASH = "[^|][|][^|]|([;&|({]|do |then |else )[[:space:]]*wait[^[:alnum:]_./=-]";

/** A drop-in may have replaced `PATH` with the application's own directory. */
const FIND_TOOLS = "command -v setsid >/dev/null || PATH=$PATH:/usr/bin:/bin";

/** A unit's `KillSignal` can be in either list, although the signals in the second usually request a reload. */
const STOP_SIGNALS = "TERM INT QUIT";
const OTHER_SIGNALS = "HUP USR1 USR2";

/**
 * Sets `$signal` to the number of the `KillSignal` of `$unit`. A non-root user can query this setting only over D-Bus,
 * which may be missing, or unresponsive during a shutdown. The fallback is to read the drop-ins from `systemctl edit`.
 */
const FIND_SIGNAL = `signal=$(timeout 2 systemctl show --property=KillSignal --value "$unit") || {
  signal=$(sed -n 's/^ *KillSignal *= *\\(SIG\\)\\{0,1\\}\\([A-Z0-9]*\\).*/\\2/p' "${UNIT_DIRECTORY}/$unit.d"/*.conf | tail -n 1)
  for number in $(seq 31); do test "$(kill -l "$number")" != "$signal" || signal=$number; done
}
test "$signal" -gt 0 || signal=15`;

export function processScripts(app: string): Record<string, string> {
  return { start: startScript(app), stop: stopScript(app), stopped: stoppedScript(app) };
}

/** Sets `$version`, or exits if the installed files are unusable. */
function findVersion(app: string): string {
  return `${CLOSED_FUNCTION}
if closed=$(first_closed ${STATE_PARENT} "$root" "$root/versions" "$root/current" "$root/current/app" "$root/current/run"); then
  echo "serf: permission denied: the user $(id -un) cannot enter $closed." \\
    "The process must run as ${
    userOf(app)
  }, which must own its files. Check User= in: systemctl cat ${app}-$1"
  exit 1
fi
version=$(readlink -f "$root/current")
if [ ! -d "$version/app" ] || [ ! -d "$version/run" ]; then
  echo "serf: the installed files of this version are missing. To install them again, run: serf rollout -node=HOST ${app} VERSION"
  exit 1
fi`;
}

/**
 * Sets `$run` to this unit's runtime directory, or to "" if it has none, and `$checked` to the one that the health
 * checks read. They differ in a copy of the unit, or if a drop-in replaces the directory. Before version 240, systemd
 * doesn't set `RUNTIME_DIRECTORY`, and a drop-in can override it. In both cases, the unit's name decides.
 */
function findRuntimeDirectory(app: string): string {
  return `checked=${runtimeDirectory(app, "$1")}
run=\${RUNTIME_DIRECTORY%%:*}
case :$RUNTIME_DIRECTORY: in
  *:"$checked":*) run=$checked ;;
  *) test -d "$checked" && grep -q "/${app}-$1.service$" /proc/self/cgroup && run=$checked ;;
esac`;
}

function startScript(app: string): string {
  return `${FIND_TOOLS}
root=${stateDirectory(app)}
${findRuntimeDirectory(app)}
started=\${run:?the unit needs a RuntimeDirectory}/started
# A drop-in can preserve the files of the previous run.
rm -f "$started" "$run/foreign" "$run/uid" "$run/output"
${findVersion(app)}
printf '${STARTED_MARK}%s in %s\\n' "$(cat "$version/label")" "$version/app"
if [ ! -e "$version/run/$1" ]; then
  echo "serf: the Procfile of this version has no process $1"
  test -z "\${PORT-}" || exit 1
  touch "$started"
  exec sleep infinity
fi
# systemd has killed all earlier processes of this unit, so a socket that is already listening belongs to another program.
# So does a later one of another user, unless this is root, which can switch users. The script address reads these links,
# which the agent can do without opening an application's file. With LISTEN_FDS, systemd listens on behalf of the process.
${LISTENERS_FUNCTION}
if [ -n "\${PORT-}" ] && [ -z "\${LISTEN_FDS-}" ]; then
  foreign=$(listeners "$PORT" | cut -d ' ' -f 2)
  test -z "$foreign" || ln -s "$foreign" "$run/foreign"
  uid=$(id -u)
  test "$uid" = 0 || ln -s "$uid" "$run/uid"
fi
# The journal is a socket, which no process can open as /dev/stdout. cat ends after the last process that writes.
output=$run/output
if mkfifo -m 600 "$output"; then
  (trap '' ${STOP_SIGNALS} ${OTHER_SIGNALS}; exec cat <"$output") &
  exec >"$output"
fi
# systemd signals all processes when this one has ended. So this one waits for the others.
trap 'while kill -0 "-$(cat "$started")"; do sleep 0.1; done; exit 0' ${STOP_SIGNALS}
trap : ${OTHER_SIGNALS}
exec 2>/dev/null
# This optional variable identifies this script. A shell cannot look up the right value for the program.
unset LISTEN_PIDFDID
# A program uses systemd's sockets and watchdog only if these variables have its own process ID.
# shellcheck disable=SC2016
setsid sh -c 'exec 2>&1
  test -z "\${LISTEN_PID-}" || LISTEN_PID=$$
  test -z "\${WATCHDOG_PID-}" || WATCHDOG_PID=$$
  echo $$ >"$0" && exec sh "$1"' "$started" "$version/run/$1"
code=$?
if [ "$code" = 0 ] && [ "$run" = "$checked" ] &&
  ! grep -Eq ${quote(HIDES_CRASH)} "$version/run/$1" &&
  [ -n "$(find "$started" ! -newermt '${RECYCLE_UPTIME_S_MIN} seconds ago')" ]; then
  ln -sfT "$INVOCATION_ID" "${recycledLink("$root", "$1")}"
fi
echo "${EXITED_MARK}$code"
exit "$code"
`;
}

/**
 * Returns the script that stops a service with no port. Signaling all its processes at once would make a worker's
 * children lose their jobs. Signaling only the top process would leave a shell's children running. The script therefore
 * signals each process once its parent has exited. Processes that read from a pipe go last, because the others may
 * still be writing to them.
 */
function stopScript(app: string): string {
  return `exec 2>/dev/null
${FIND_TOOLS}
unit=${app}-$1.service
group=$(grep -m 1 "/$unit$" /proc/$$/cgroup)
${FIND_SIGNAL}
# Succeeds if the process runs, and sets parent.
runs() {
  read -r stat <"/proc/$1/stat" || return
  # shellcheck disable=SC2086 # Split the fields.
  set -- \${stat##*) }
  parent=$2
  test "$1" != Z
}
has() { case "$1 " in *" $2 "*) ;; *) return 1 ;; esac; }
all_run() { for pid; do runs "$pid" || return; done; }
# bash always ignores SIGQUIT, and would keep the signal from its children.
stop() {
  ignored=$(sed -n 's/^SigIgn:.*\\(........\\)$/\\1/p' "/proc/$1/status")
  kill -"$signal" "$1"
  test $((0x0$ignored >> (signal - 1) & 1)) = 0 || kill "$1"
}

# Tell the start script that this is a stop. If the unit's user has changed since the start, only systemd can send signals.
test -z "$MAINPID" || kill "$MAINPID" || exit 0
signalled=
while :; do
  members='' writers='' readers=''
  # shellcheck disable=SC2013 # Each line is one word.
  for pid in $(grep -lxF "$group" /proc/[0-9]*/cgroup | cut -d / -f 3); do
    has " $$ $MAINPID" "$pid" || ! runs "$pid" || members="$members $pid"
  done
  test -n "$members" || exit 0
  for pid in $members; do
    if ! runs "$pid" || has "$members" "$parent"; then continue; fi
    if test -p "/proc/$pid/fd/0"; then readers="$readers $pid"; else writers="$writers $pid"; fi
  done
  for pid in \${writers:-$readers}; do
    has "$signalled" "$pid" || { stop "$pid"; signalled="$signalled $pid"; }
  done
  # A search of /proc is expensive, so the next one waits until a process has ended.
  # shellcheck disable=SC2086
  while all_run $members; do sleep 0.1; done
done
`;
}

function stoppedScript(app: string): string {
  return `${FIND_TOOLS}
${findRuntimeDirectory(app)}
test -z "$run" || rm -f "$run/started"
# A stop or an early exit ends the grace period that the previous run earned.
recycled=${recycledLink(stateDirectory(app), "$1")}
if [ "$run" = "$checked" ] && [ -L "$recycled" ]; then
  test "$(readlink "$recycled")" = "$INVOCATION_ID" || rm -f "$recycled"
fi
test "$SERVICE_RESULT" = timeout || exit 0
echo "serf: killed, because it has not stopped in time"
ln -sfn "$INVOCATION_ID" "${killedLink(stateDirectory(app), "$1")}"
`;
}
