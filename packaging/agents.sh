# What the scripts of both packages and install.sh share.
serf=/usr/bin/serf
invoke=systemctl

add_accounts() {
  getent passwd _serf >/dev/null ||
    useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin _serf
  # Its members may deploy after `serf init -access=group`.
  getent group serf >/dev/null || groupadd --system serf
}

# The units whose agents run or are starting. serf@NAME.service is that of the cluster NAME.
running_units() {
  systemctl list-units --plain --no-legend --state=active,activating,reloading "$@" | cut -d ' ' -f 1
}

agent_of() {
  systemctl show --property=MainPID --value "$1"
}

# An agent does not end before its event handlers. If one of them runs the package manager, and that waited for the agent, systemd would
# kill all three after 90 s. The agents of the other clusters are not waited for either, because their handlers can be
# waiting for the package manager's lock.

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

# After a failure, it prints the agent's own errors, each once: systemd may have started it several times.
start_agent() {
  if "$invoke" start serf.service >/dev/null 2>&1; then return; fi
  journalctl --sync 2>/dev/null || true
  echo "serf: The agent is installed, but could not start:" >&2
  journalctl --unit=serf --identifier=serf --boot --priority=err --output=cat 2>/dev/null | awk '!seen[$0]++' >&2
}

# UNIT. The agent does not leave the cluster at a restart (RestartKillSignal).
restart_agent() {
  validate="$serf validate -config-dir=/etc/${1%.service}/"
  if ! faults=$($validate); then
    echo "${1%.service}: The agent was not restarted, because it could not start with its configuration:" >&2
    echo "$faults" >&2
  elif find_handler && [ "$(agent_of "$1")" != 0 ]; then
    # The handler can still change the configuration.
    after_handler restart "$1" "$validate && $invoke restart $1"
  else
    "$invoke" restart "$1" >/dev/null || true
  fi
}

# Each agent leaves its cluster.
stop_agents() {
  for unit in $(running_units serf.service 'serf@*.service'); do
    agent=$(agent_of "$unit")
    # A unit has no process in the pause before a restart.
    if find_handler && [ "$agent" != 0 ]; then
      # By then the unit's file is gone, and systemd would send SIGTERM.
      after_handler stop "$unit" "kill -INT $agent"
    else
      "$invoke" stop "$unit" >/dev/null || true
    fi
  done
}
