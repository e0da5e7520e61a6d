/** A command that `serf app run` starts by hand, in a unit of its own. */
import { stateDirectory } from "./app.ts";
import { asApplication } from "./units.ts";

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
 * It runs as the application's user. It outlives the command, because systemd takes an end by SIGTERM for a success.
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
(. "$version/run/.env" && exec "$@" 9<&-)
exit $?`;
}
