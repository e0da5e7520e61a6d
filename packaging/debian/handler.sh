# The agent does not end before its event handlers. If one of them runs dpkg, and dpkg waited for the agent, systemd would
# kill all three after 90 s.

# Succeeds if a handler runs this script, and sets $agent and $handler to the process ids. The handler is the oldest
# ancestor in the service's cgroup, except the agent. Its variables would not tell, because sudo removes them.
find_handler() {
  agent=$(systemctl show --property=MainPID --value serf.service) || return
  handler=
  pid=$$
  while [ "${pid:-0}" -gt 1 ] && [ "$pid" != "$agent" ]; do
    if grep -qs '/serf\.service$' "/proc/$pid/cgroup"; then handler=$pid; fi
    pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status" 2>/dev/null)
  done
  [ -n "$handler" ]
}

# VERB COMMAND: runs the command outside the service when the handler has ended, unless the agent ends anyway.
after_handler() {
  unit=serf-$1-$handler.service
  if systemctl --quiet is-active "$unit" ||
    systemd-run --quiet --collect --no-block --unit="$unit" --description="Delayed $1 of the Serf agent" /bin/sh -c "
      while [ -d /proc/$handler ]; do sleep 0.2; done
      if [ -d /proc/$agent ] && systemctl --quiet is-active serf.service; then $2; fi"; then
    echo "serf: The agent will $1 when its event handler (process $handler) has ended."
  else
    echo "serf: The agent still runs. When its event handler has ended, run: systemctl $1 serf" >&2
  fi
}
