# The units whose agents run or are starting. serf@NAME.service is that of the cluster NAME.
running_units() {
  systemctl list-units --plain --no-legend --state=active,activating,reloading "$@" | cut -d ' ' -f 1
}

agent_of() {
  systemctl show --property=MainPID --value "$1"
}

# An agent does not end before its event handlers. If one of them runs dpkg, and dpkg waited for the agent, systemd would
# kill all three after 90 s. The agents of the other clusters are not waited for either, because their handlers can be
# waiting for dpkg's lock.

# Succeeds if a handler runs this script, and sets $handler to its process id. The handler is the oldest ancestor in the
# cgroup of a service, except the agent. Its variables would not tell, because sudo removes them.
find_handler() {
  handler=
  pid=$$
  while [ "${pid:-0}" -gt 1 ]; do
    owner=$(sed -n 's|.*/\(serf\(@[^/]*\)\{0,1\}\.service\)$|\1|p' "/proc/$pid/cgroup" 2>/dev/null | head -n 1)
    if [ -n "$owner" ] && [ "$pid" != "$(agent_of "$owner")" ]; then handler=$pid; fi
    pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status" 2>/dev/null)
  done
  [ -n "$handler" ]
}

# VERB UNIT COMMAND: runs the command outside the services when the handler has ended, unless the agent ends anyway.
after_handler() {
  name=${2%.service}
  delayed=serf-$1-$handler$(echo "${name#serf}" | tr @ -).service
  if systemctl --quiet is-active "$delayed" ||
    systemd-run --quiet --collect --no-block --unit="$delayed" --description="Delayed $1 of $name" /bin/sh -c "
      while [ -d /proc/$handler ]; do sleep 0.2; done
      if [ -d /proc/$(agent_of "$2") ] && systemctl --quiet is-active $2; then $3; fi"; then
    echo "$name: The agent will $1 when the event handler (process $handler) has ended."
  else
    echo "$name: The agent still runs. When the event handler has ended, run: systemctl $1 $name" >&2
  fi
}
