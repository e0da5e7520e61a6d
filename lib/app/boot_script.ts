/**
 * Generates the script that runs as root once per boot. It removes stale pid files, and holds the workers (the processes
 * without a port) until the host has caught up, because DNS cannot keep a worker from taking jobs with outdated code.
 *
 * A worker's unit has a condition that skips its start while a marker exists. The markers last only until the starts
 * of this boot have been skipped. So nothing waits for a held worker, and any later start overrides the hold.
 */
import { type App, bootDirectory, bootLink, holdMarker, serviceOf, stateDirectory } from "./app.ts";
import { scriptAsUserOf } from "./running_version.ts";
import { type AgentService, clusterOfUnit } from "./units.ts";

export function bootScript({ name: app, processes }: App, { program, unit }: AgentService): string {
  const services = processes.map(({ name }) => serviceOf(app, name));
  const workers = services.filter((_, index) => processes[index]!.port === undefined);
  const places = ["", "*/"].map((part) => `${stateDirectory(app)}/versions/*/app/${part}tmp/pids/*.pid`);
  return `workers='${workers.join(" ")}'
find_enabled() {
  enabled=
  for worker in $workers; do test ! -L "${bootLink("$worker")}" || enabled="$enabled $worker"; done
}
find_enabled
if [ "$1" = before ]; then
  for worker in $enabled; do touch "${holdMarker(app, "$worker.service")}"; done
  # No process has run yet, so every pid file is from an earlier boot. Its time could be from a wrong clock.
  systemctl is-active --quiet ${services.join(" ")} || ${scriptAsUserOf(app, `rm -f ${places.join(" ")}`)}
  exit 0
fi
test -n "$enabled" || exit 0
# This joins the start jobs of the boot, and returns when systemd has skipped them.
# shellcheck disable=SC2086 # Split the names.
systemctl start $enabled
rm -f ${bootDirectory(app)}/*
${program} app hold -cluster=${clusterOfUnit(unit)} ${app}
find_enabled
# shellcheck disable=SC2086
test -z "$enabled" || systemctl start $enabled
`;
}
