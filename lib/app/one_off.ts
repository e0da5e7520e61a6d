/** Sets up one-off commands for `serf app run`. Each command runs in its own systemd unit. */
import { stateDirectory, STEPS } from "./app.ts";
import { asApplication } from "./units.ts";
import { ENV_SCRIPT } from "./variables.ts";

export const NEEDRESTART_DIRECTORY = "/etc/needrestart/conf.d";

/** Many programs leave scratch files behind, so it warns only if the user has named the directory. */
const WARN_OF_LOST_FILES = `case "$*" in */tmp*)
  lost=$(grep -q '/systemd-private-[^ ]* /tmp ' /proc/self/mountinfo && find /tmp /var/tmp ! -type d 2>/dev/null | head -n 1)
  test -z "$lost" || printf '%s %s\\n' "Warning: $lost will be deleted, because this command had its own /tmp and /var/tmp." \\
    "Write to standard output or to $DATA_DIR instead" >&2
esac`;

/** @param id `*` for all of them. They take their drop-ins from `shop.run-.service.d`. */
export function oneOffUnitName(app: string, id: string): string {
  return `${app}.run-${id}.service`;
}

/**
 * @param command none for a shell.
 * @param hasTerminal true to give it a terminal of its own. Otherwise it gets the three streams of `systemd-run`.
 * @returns the arguments of `systemd-run`.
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
    // systemd would replace `$NAME`.
    ...words.map((word) => word.split("$").join("$$")),
  ];
}

/**
 * It runs as the application's user. It outlives the command, because systemd treats an exit by SIGTERM as a success.
 * Its lock keeps the version on the disk.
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
 * needrestart restarts every service that uses an outdated library. That would kill a command or a step, and run the
 * command a second time.
 */
export function needrestartFile(app: string): { readonly path: string; readonly text: string } {
  return {
    path: `${NEEDRESTART_DIRECTORY}/serf-app-${app}.conf`,
    text: `# 'serf app add ${app}' overwrites this file. Restarting a one-off command would run it twice.
$nrconf{override_rc}{qr(^${app}\\.(run-|(${STEPS.join("|")})\\@))} = 0;
`,
  };
}
