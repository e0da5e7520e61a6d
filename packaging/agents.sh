# Functions shared by install.sh and the scripts of both packages.
serf=/usr/bin/serf
invoke=systemctl

# Programs such as npm need a home to write to. systemd gives handlers the one in passwd, so root keeps its own.
home=/var/lib/serf

add_accounts() {
  getent passwd _serf >/dev/null ||
    useradd --system --user-group --no-create-home --home-dir "$home" --shell /usr/sbin/nologin _serf
  # Its members may deploy after `serf init`.
  getent group serf >/dev/null || groupadd --system serf
  [ -e "$home" ] || [ -L "$home" ] || install -d -m 755 -o _serf -g "$(id -g _serf)" "$home"
  if lacks_home; then set_home; fi
}

# An existing user may have no home. A home that the administrator set up is kept.
lacks_home() {
  present_home=$(getent passwd _serf | cut -d : -f 6)
  [ "$present_home" = /nonexistent ] || [ ! -d "$present_home" ]
}

# usermod refuses while the user has a process, such as the agent. vipw takes the same locks.
set_home() {
  editor="sed -i '/^_serf:/s|:[^:]*\(:[^:]*\)\$|:$home\1|'"
  usermod --home "$home" _serf 2>/dev/null || VISUAL=$editor vipw --quiet </dev/null || true
  if lacks_home; then echo "serf: The user _serf has no home directory. Stop its agents, and run: usermod --home $home _serf" >&2; fi
}

# Lists the units that are running or starting. serf@NAME.service runs the cluster NAME.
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
    echo "$name: The agent will $1 when the event handler (process $handler) exits."
  else
    echo "$name: The agent is still running. After the event handler exits, run: systemctl $1 $name" >&2
  fi
}

# UNIT PROPERTY ITEM: succeeds if a list such as SystemCallFilter forbids the item. A deny list begins with ~.
forbids() {
  list=$(property_of "$1" "$2")
  case $list in
  '' | '[unprintable]') return 1 ;;
  '~'*) echo "${list#?}" | tr ' ' '\n' | grep -qx "$3" ;;
  *) ! echo "$list" | tr ' ' '\n' | grep -qx "$3" ;;
  esac
}

# UNIT. Prints the settings that HashiCorp's agent can run with, but this one cannot. `serf validate` runs outside the
# unit, so it does not notice them.
harmful_settings() {
  if [ "$(property_of "$1" MemoryDenyWriteExecute)" = yes ]; then
    echo "  MemoryDenyWriteExecute: The agent compiles JavaScript to machine code. Set MemoryDenyWriteExecute=no."
  fi
  # Depending on the version of systemd, one of these two numbers stands for "kill the process".
  case $(property_of "$1" SystemCallErrorNumber) in 0 | 2147483646)
    if forbids "$1" SystemCallFilter pkey_alloc || forbids "$1" SystemCallFilter setgroups; then
      echo "  SystemCallFilter: It would kill the agent or its handlers. Add SystemCallErrorNumber=EPERM."
    fi
    ;;
  esac
  if property_of "$1" Type | grep -q ^notify && forbids "$1" RestrictAddressFamilies AF_UNIX; then
    echo "  RestrictAddressFamilies: The agent would be unable to tell systemd that it has started. Allow AF_UNIX."
  fi
  # The comparison fails for "infinity".
  if [ "$(property_of "$1" LimitASSoft)" -lt $((96 << 30)) ] 2>/dev/null; then
    echo "  LimitAS: The agent reserves up to 96 GiB of address space. Use MemoryMax instead."
  fi
}

# VERB UNIT. Fails, and says why, if the unit has such settings.
check_unit() {
  settings=$(harmful_settings "$2")
  [ -n "$settings" ] || return 0
  cat >&2 <<END
${2%.service}: The agent was not $1ed, because this version cannot run with these unit settings:
$settings
Correct them before the next reboot ('systemctl cat $2' shows the files), and run: systemctl daemon-reload && systemctl $1 $2
END
  return 1
}

# VERB UNIT. Starts or restarts the agent. Fails, and prints the errors from the journal, if the agent does not stay up.
launch() {
  since=$(date +%s)
  previous=$(property_of "$2" InvocationID)
  if output=$("$invoke" "$1" "$2" 2>&1); then
    [ -z "$output" ] || echo "$output" >&2
    invocation=$(property_of "$2" InvocationID)
    # deb-systemd-invoke does nothing if the unit is disabled, or if policy-rc.d forbids it.
    [ "$invocation" != "$previous" ] || return 0
    # Without Type=notify, systemd reports success before the agent has done anything. With it, the agent can still exit
    # when it meets its cluster, but a first installation does not wait for that.
    [ "$1 $(property_of "$2" Type)" = "start notify" ] || sleep 3
    if [ "$(property_of "$2" InvocationID)" = "$invocation" ] && systemctl --quiet is-active "$2"; then return; fi
  fi
  journalctl --sync 2>/dev/null || true
  {
    echo "${2%.service}: The agent is installed, but could not $1:"
    echo "$output" | grep -v -e '^$' -e '^Could not execute systemctl' || true
    # systemd may have started it several times. An agent that a signal has killed logs nothing.
    journalctl --unit="$2" --since="@$since" --priority=err --output=cat | awk '!seen[$0]++'
    journalctl --unit="$2" --since="@$since" --output=cat | grep 'process exited' | tail -n 1
    echo "For details, run: journalctl --unit=$2"
  } >&2 2>/dev/null
  return 1
}

start_agent() {
  if check_unit start serf.service; then launch start serf.service || true; fi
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

# UNIT. Prints a script that validates the unit's flags and config files, as its user and in its working directory. Only
# root may be able to read the environment files, so the script passes them on, with the unit, through a pipe.
# The unit's settings stay data: they never become part of the script. systemd-run would expand ${NAME} and $$ in it.
validation_of() {
  cat <<END
show() { systemctl show --property="\$1" --value '$1'; }
directory=\$(show WorkingDirectory | sed 's/^!//')
[ "\$directory" != '~' ] || directory=\$(getent passwd "\$(show User | grep . || echo root)" | cut -d : -f 6)
cd / && cd "./\$directory" 2>/dev/null
{
  systemctl show '$1'; printf '\\0'; systemctl cat '$1'; printf '\\0'; systemctl show-environment; printf '\\0'
  show EnvironmentFiles | sed 's/ (ignore_errors=[a-z]*)//' | while read -r pattern; do
    (IFS=; for file in \$pattern; do cat "\$file"; echo; done)
  done
} 2>/dev/null | $(as_user_of "$1") $serf validate -stdin-unit -config-dir='/etc/${1%.service}/'
END
}

# UNIT. A package must not stay half installed because of an agent, so a failure is only recorded, for install.sh.
restart_agent() {
  try_restart "$1" || echo "$1" >>"${SERF_FAILED_RESTARTS:-/dev/null}" || true
}

# UNIT. The agent does not leave the cluster at a restart (RestartKillSignal).
try_restart() {
  check_unit restart "$1" || return 1
  validate=$(validation_of "$1")
  # 159 is SIGSYS: a handler passes the old agent's system call filter on. The delayed restart validates without it.
  if ! { faults=$(sh -c "$validate") || { [ $? = 159 ] && find_handler; }; }; then
    user=$(property_of "$1" User)
    echo "${1%.service}: The agent was not restarted, because it could not start as ${user:-root} with its configuration:" >&2
    echo "$faults" >&2
    echo "Correct this, unless the unit does so when it starts. Then run: systemctl restart ${1%.service}" >&2
    return 1
  elif find_handler && [ "$(agent_of "$1")" != 0 ]; then
    # The handler can still change the configuration.
    after_handler restart "$1" "$validate && $invoke restart $1"
  else
    launch restart "$1"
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
