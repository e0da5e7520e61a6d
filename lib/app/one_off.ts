/** Sets up one-off commands for `serf app run`. Each command runs in its own systemd unit. */
import { stateDirectory, STEPS } from "./app.ts";
import { asApplication } from "./units.ts";
import { ENV_SCRIPT } from "./variables.ts";

export const NEEDRESTART_DIRECTORY = "/etc/needrestart/conf.d";

/** Warns only if the command line mentions /tmp, because many programs leave unimportant scratch files there. */
const WARN_OF_LOST_FILES = `case "$*" in */tmp*)
  lost=$(grep -q '/systemd-private-[^ ]* /tmp ' /proc/self/mountinfo && find /tmp /var/tmp ! -type d 2>/dev/null | head -n 1)
  test -z "$lost" || printf '%s %s\\n' "Warning: $lost will be deleted, because this command had its own /tmp and /var/tmp." \\
    "Write to standard output or to $DATA_DIR instead" >&2
esac`;

/**
 * All of an application's one-off units share a drop-in directory, such as `shop.run-.service.d`.
 * @param id `*` to match all of these units.
 */
export function oneOffUnitName(app: string, id: string): string {
  return `${app}.run-${id}.service`;
}

/**
 * Returns the arguments for `systemd-run`.
 * @param command empty to start a shell.
 * @param hasTerminal true to give the command its own terminal. Otherwise, it inherits the standard streams of
 *   `systemd-run`.
 */
export function oneOffArguments(
  app: string,
  unit: string,
  command: readonly string[],
  hasTerminal: boolean,
): string[] {
  // An interactive shell ignores SIGTERM.
  const settings = [...asApplication(app), "IgnoreSIGPIPE=no", `SendSIGHUP=${hasTerminal}`];
  const words = ["/bin/sh", "-c", wrapper(app), "serf", ...command];
  return [
    ...["--quiet", "--wait", "--collect", hasTerminal ? "--pty" : "--pipe", `--unit=${unit}`],
    `--description=A command of the application ${app}`,
    ...settings.map((setting) => `--property=${setting}`),
    // Escape dollar signs, because systemd would expand `$NAME`.
    ...words.map((word) => word.split("$").join("$$")),
  ];
}

/**
 * Returns the script that wraps the command and runs as the application's user. The script outlives the command to
 * report its exit code, because systemd treats termination by SIGTERM as success. It also holds a lock that prevents
 * the version from being deleted.
 */
function wrapper(app: string): string {
  return `version=$(readlink -e ${
    stateDirectory(app)
  }/current) || { echo "${app} is not deployed on this host yet" >&2; exit 1; }
exec 9<"$version" && flock --shared 9 || exit
export SHELL="$(command -v bash || echo /bin/sh)"
test $# -gt 0 || set -- "$SHELL"
trap : HUP INT QUIT TERM
(. "$version/${ENV_SCRIPT}" && exec "$@" 9<&-)
code=$?
trap '' PIPE
${WARN_OF_LOST_FILES}
exit $code`;
}

/**
 * Exempts one-off commands and steps from needrestart, which restarts every service that uses an outdated library. A
 * restart would kill a command or step, and would run the command a second time.
 */
export function needrestartFile(app: string): { readonly path: string; readonly text: string } {
  return {
    path: `${NEEDRESTART_DIRECTORY}/serf-app-${app}.conf`,
    text: `# 'serf app add ${app}' overwrites this file. Restarting a one-off command would run it twice.
$nrconf{override_rc}{qr(^${app}\\.(run-|(${STEPS.join("|")})\\@))} = 0;
`,
  };
}
