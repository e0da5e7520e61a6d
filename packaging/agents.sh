# What the scripts of both packages and install.sh share.
serf=/usr/bin/serf
invoke=systemctl

# Programs such as npm need a home to write to. systemd gives handlers the one in passwd, so root keeps its own.
home=/var/lib/serf

add_accounts() {
  getent passwd _serf >/dev/null ||
    useradd --system --user-group --no-create-home --home-dir "$home" --shell /usr/sbin/nologin _serf
  # Its members may deploy after `serf init -access=group`.
  getent group serf >/dev/null || groupadd --system serf
  [ -e "$home" ] || [ -L "$home" ] || install -d -m 755 -o _serf -g "$(id -g _serf)" "$home"
  if lacks_home; then set_home; fi
}

# Earlier versions made the user without a home. One that the administrator has provided stays.
lacks_home() {
  present_home=$(getent passwd _serf | cut -d : -f 6)
  [ "$present_home" = /nonexistent ] || [ ! -d "$present_home" ]
}

# usermod refuses while the user has a process, such as the agent. vipw takes the same locks.
set_home() {
  editor="sed -i '/^_serf:/s|:[^:]*\(:[^:]*\)\$|:$home\1|'"
  usermod --home "$home" _serf 2>/dev/null || VISUAL=$editor vipw --quiet </dev/null || true
  if lacks_home; then echo "serf: The user _serf has no home. Stop its agents, and run: usermod --home $home _serf" >&2; fi
}

# The units whose agents run or are starting. serf@NAME.service is that of the cluster NAME.
running_units() {
  systemctl list-units --plain --no-legend --state=active,activating,reloading "$@" | cut -d ' ' -f 1
}

# UNIT NAME
property_of() {
  systemctl show --property="$2" --value "$1"
}

agent_of() {
  property_of "$1" MainPID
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

# UNIT. Prints the start of a command line that runs with the unit's user and groups. Root can read files that they cannot.
as_user_of() {
  user=$(property_of "$1" User)
  if [ "$(id -u "${user:-root}" 2>/dev/null || echo 0)" = 0 ] || ! command -v runuser >/dev/null; then return; fi
  group=$(property_of "$1" Group)
  printf 'runuser -u %s -g %s' "$(id -un "$user")" "$(getent group "${group:-$(id -g "$user")}" | cut -d : -f 1)"
  for group in $(id -G "$user") $(property_of "$1" SupplementaryGroups); do
    getent group "$group" | sed 's/^\([^:]*\).*/ -G \1/' | tr -d '\n'
  done
  printf ' --'
}

# UNIT. The agent does not leave the cluster at a restart (RestartKillSignal).
restart_agent() {
  validate="$(as_user_of "$1") $serf validate -config-dir=/etc/${1%.service}/"
  if ! faults=$(cd / && $validate); then
    user=$(property_of "$1" User)
    echo "${1%.service}: The agent was not restarted, because it could not start as ${user:-root} with its configuration:" >&2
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
