#!/bin/sh
# Installs or upgrades Serf @VERSION@. See docs/install.md.
#
#     install.sh [--replace] [FLAGS OF serf init]
#
# With flags, it also runs `serf init` and starts the service. --replace replaces HashiCorp's agent without asking.
# SERF_RELEASE_URL names another folder with the files of the release, such as a mirror.

# The shell runs nothing before it has read the closing brace. So a download that was cut short does nothing.
{
set -eu
version='@VERSION@'
url=${SERF_RELEASE_URL:-'@URL@'}
# The address of a mirror can have a password.
shown_url=$(echo "$url" | sed 's|//[^/]*@|//|')
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin:/opt/bin

#AGENTS#

fail() {
  echo "serf: $*" >&2
  exit 1
}

has() {
  command -v "$1" >/dev/null
}

has_terminal() {
  (: </dev/tty) 2>/dev/null
}

has_unit() {
  [ -n "$(systemctl list-unit-files --no-legend "$1" 2>/dev/null)" ]
}

# A B: succeeds if both files exist, and are equal. Small systems lack cmp.
are_equal() {
  [ -e "$1" ] && [ -e "$2" ] && [ "$(cat "$1")" = "$(cat "$2")" ]
}

# A B: succeeds if the version A is lower than B. It sorts 2.0.0-rc2 as 2.0.0.rc.2, and 2.0.0 as 2.0.0.~, which is higher.
is_lower() {
  [ "$1" != "$2" ] && printf '%s\n' "$1" "$2" | sed -e '/-/!s/$/.~/' -e 's/-\([a-z]*\)\.\{0,1\}/.\1./' |
    LC_ALL=C sort -c -t . -k 1,1n -k 2,2n -k 3,3n -k 4,4 -k 5,5n 2>/dev/null
}

# Sets $system and $processor to the words in the names of archives, and $rpm_processor. Sets $static if the dynamic
# executable cannot run here.
find_system() {
  static=
  case $(uname -m) in
  x86_64 | amd64) processor=amd64 rpm_processor=x86_64 ;;
  aarch64 | arm64) processor=arm64 rpm_processor=aarch64 ;;
  *) fail "Unsupported architecture $(uname -m): Serf is available only for x86-64 and ARM64" ;;
  esac
  case $(uname -s) in
  Linux) system=linux ;;
  Darwin) system=darwin && return ;;
  *) fail "This script is for Linux and macOS, not for $(uname -s). For Windows, download the release's zip file" ;;
  esac
  glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null) || { static=yes && return; }
  [ "$(getconf LONG_BIT)" = 64 ] || fail "The executable needs a 64-bit system, but this one is 32-bit"
  if is_lower "${glibc#glibc }" 2.27; then static=yes; fi
}

# Sets $present to the installed executable and $present_version to its version, or both to "".
find_present() {
  present=$(command -v serf) || present=
  present_version=
  [ -n "$present" ] || return 0
  present=$(realpath "$present" 2>/dev/null || echo "$present")
  # Version managers link the names of all their programs to themselves.
  case ${present##*/} in serf*) ;; *) fail "$(command -v serf) is a link to $present, which is not Serf. Remove the link" ;; esac
  present_version=$("$present" version 2>/dev/null | sed -n '1s/^[^0-9]*//p')
}

# Succeeds if the installed file has the ELF note of our static build. HashiCorp's executable can be static too.
is_present_static() {
  [ "$system" = linux ] && [ -n "$present" ] && head -c 4096 "$present" | tr -cd a-z- | grep -q serf-static
}

systemd_version() {
  systemctl --version 2>/dev/null | sed -n '1s/^systemd \([0-9][0-9]*\).*/\1/p'
}

# A host keeps its static executable, unless our package manages the file. Sets $executable_only if a host with the static
# executable cannot run the service.
choose_executable() {
  if is_present_static && [ "$(choose_format)" = archive ]; then static=yes; fi
  executable_only=
  [ -n "$static" ] || return 0
  systemd=$(systemd_version)
  [ "${systemd:-0}" -ge 244 ] || executable_only=yes
}

# FLAGS OF serf init. Without an existing service, `serf init` needs a directory to set up.
check_init_flags() {
  if [ $# = 0 ] || [ -z "$executable_only" ]; then return; fi
  if grep -qs ^_serf: /etc/passwd && has_unit serf.service; then return; fi
  while [ $# -gt 0 ]; do
    case ${1#-} in
    dir=?* | -dir=?* | h | help | -help) return ;;
    print | -print)
      [ -z "$present" ] || return 0
      fail "Nothing was installed: this host has no join secret to print. Remove -print"
      ;;
    dir | -dir) [ -z "${2-}" ] || return 0 ;;
    esac
    shift
  done
  fail "Nothing was installed: without systemd 244 or later, 'serf init' needs a directory. Add -dir=/etc/serf"
}

# FILE
is_in_package() {
  dpkg-query -S "$1" || rpm -qf "$1" || pacman -Qo "$1" || apk info --who-owns "$1" | grep 'is owned by'
} >/dev/null 2>&1

# HashiCorp's versions begin with 0.
confirm_replacement() {
  case $present_version in [1-9]*) return ;; esac
  if [ -z "$present" ] || [ -n "$may_replace" ]; then return; fi
  # It may be our dynamic executable.
  if [ -n "$static" ] && [ -z "$present_version" ]; then fail "$present does not run on this host. Remove it, or add --replace"; fi
  has_terminal || fail "$present is HashiCorp's Serf. Read switch.md, and add --replace to replace it"
  if [ -n "$executable_only" ]; then question="Replace it?"; else question="Replace it, and restart its agent?"; fi
  printf "%s is HashiCorp's Serf. %s [y/N] " "$present" "$question" >/dev/tty
  read -r answer </dev/tty || answer=
  case $answer in y | Y | yes) ;; *) fail "Nothing was changed" ;; esac
}

# Prints deb, rpm or archive. An executable that belongs to no package is upgraded in place.
choose_format() {
  if [ "$system" != linux ] || [ -n "$static" ] || [ ! -w /usr/bin ]; then
    echo archive
  elif has apt-get && dpkg-query -S "${present:-/usr/bin/dpkg}" >/dev/null 2>&1; then
    echo deb
  elif rpm -q --whatprovides "${present:-/bin/sh}" >/dev/null 2>&1; then
    echo rpm
  else
    echo archive
  fi
}

# NAME. Each of two attempts waits 10 s for the connection.
download() {
  echo "serf: Downloading $shown_url/$1" >&2
  if has curl; then
    curl --fail --silent --show-error --location --connect-timeout 10 --speed-limit 1 --speed-time 30 --retry 1 \
      --output "$work/$1" "$url/$1" 2>"$work/error"
  elif wget --help 2>&1 | grep -q BusyBox && ! wget --help 2>&1 | grep -q -e '-T SEC'; then
    # If BusyBox was built without timeouts, -T crashes it.
    wget -O "$work/$1" "$url/$1" 2>"$work/error"
  else
    # BusyBox has only -T, which also limits a pause in the transfer.
    LC_ALL=C wget -T 10 -t 2 -O "$work/$1" "$url/$1" 2>"$work/error"
  fi || fail "$shown_url/$1 could not be downloaded. $(download_fault)"
}

# Prints the reason from the output of curl or wget. If no server has answered, a proxy may be missing.
download_fault() {
  reason=$(grep -iE '^(curl|wget):|error|failed|unable' "$work/error" | tail -n 1)
  reason=${reason:-$(grep . "$work/error" | tail -n 1)}
  printf %s "${reason%.}"
  case $reason in *"error: "[45]* | *"ERROR "[45]* | *"error: HTTP/"*) return ;; esac
  [ -n "${https_proxy-}${HTTPS_PROXY-}${all_proxy-}${ALL_PROXY-}" ] ||
    printf %s ". If this host needs a proxy, set https_proxy, and preserve it with 'sudo -E sh'"
}

# NAME: downloads a file of the release into $work, and verifies it.
fetch() {
  [ -n "$url" ] || fail "This script is not from a published release. Set SERF_RELEASE_URL to the location of the release files"
  has curl || has wget || fail "The download needs curl or wget. Install one of them"
  download SHA256SUMS
  # A release can lack the static archive for ARM64.
  if [ -n "$static" ] && ! grep -qF "$1" "$work/SHA256SUMS"; then
    fail "This release has no static executable for $processor. Use another release, or the container image"
  fi
  download "$1"
  wanted=$(while read -r sum file; do if [ "$file" = "$1" ]; then echo "$sum"; fi; done <"$work/SHA256SUMS")
  actual=$(if has sha256sum; then sha256sum; else shasum -a 256; fi <"$work/$1")
  if [ -z "$wanted" ] || [ "$wanted" != "${actual%% *}" ]; then
    fail "$1 does not match its checksum in SHA256SUMS, so nothing was installed. Try again"
  fi
}

install_deb() {
  package=serf_${version}_$processor.deb
  fetch "$package"
  # Just after the first boot, automatic upgrades often hold the lock. A recommended package would fail the installation
  # if the package lists are stale, or if the host cannot reach a mirror.
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --reinstall -o DPkg::Lock::Timeout=300 \
    --no-install-recommends -o Dpkg::Options::=--force-confold "$work/$package"
}

install_rpm() {
  package=serf-$version-1.$rpm_processor.rpm
  fetch "$package"
  # The package has no signature, and fetch has verified its checksum. rpm waits for its lock only at a terminal.
  attempts=0
  until LC_ALL=C rpm --upgrade --replacepkgs --nosignature "$work/$package" 2>"$work/error"; do
    if [ "$attempts" = 150 ] || ! grep -q "transaction lock.*temporarily unavailable" "$work/error"; then
      cat "$work/error" >&2
      fail "rpm could not install $package"
    fi
    [ "$attempts" != 0 ] || echo "serf: Waiting up to 5 minutes for another program to release the rpm lock." >&2
    attempts=$((attempts + 1))
    sleep 2
  done
  cat "$work/error" >&2
}

install_archive() {
  if [ -n "$static" ] && [ -e "${present:-$serf}" ] && is_in_package "${present:-$serf}"; then
    fail "${present:-$serf} belongs to a package, so the static executable cannot replace it. Remove the package, then rerun this command"
  fi
  folder=serf_${version}_${system}_$processor${static:+_static}
  fetch "$folder.tar.gz"
  tar -xzf "$work/$folder.tar.gz" -C "$work"
  if [ -n "$present" ]; then
    [ "$(head -c 2 "$present")" != '#!' ] ||
      fail "$present is a script, possibly from npm, so it was not replaced. Upgrade it the way you installed it, or remove it"
    serf=$present
  elif [ "$system" = darwin ]; then
    serf=/usr/local/bin/serf
  elif [ ! -w /usr/bin ] || { [ -n "$static" ] && ! touch /usr/bin 2>/dev/null; }; then
    # BusyBox's -w test does not notice a read-only file system.
    serf=/opt/bin/serf
  fi
  has_service=$([ "$system" = linux ] && [ -z "$executable_only" ] && has systemctl && echo yes) || true
  if [ -n "$has_service" ] && [ -n "$present" ]; then check_service_access; fi
  mkdir -p "${serf%/*}"
  # The executable comes last, because its version tells a repeated run that all files are there.
  if [ -n "$has_service" ]; then install_service "$work/$folder"; fi
  # A running agent keeps the old file.
  staged=$(mktemp "$serf.XXXXXX")
  # `install` also sets the SELinux label, but some BusyBox builds lack it.
  if has install; then install -m 755 "$work/$folder/serf" "$staged"; else cp "$work/$folder/serf" "$staged"; fi
  chmod 755 "$staged"
  mv -f "$staged" "$serf"
  if [ -n "$has_service" ]; then start_service; fi
}

# A download that is still on the PATH may be in a private directory, such as /root. Units that run it could never start,
# and would hide the units of a package that is installed later.
check_service_access() {
  # Without flags, a new version may only be meant as an upgrade for an agent that is started some other way.
  [ -n "$init_flags" ] || [ "$present_version" = "$version" ] || return 0
  if printf '%s\n' "$init_flags" | grep -Eq ' --?(dir|print|h|help)([ =]|$)'; then return; fi
  for unit in serf.service serf@.service; do
    if [ -e "/etc/systemd/system/$unit" ] || has_unit "$unit"; then return; fi
  done
  if has_identity_drop_in || ! is_closed_to_service "${present%/*}/"; then return; fi
  fail "Nothing was installed: the service would run $present, but its user _serf cannot access that directory." \
    "Move or delete $(command -v serf), then rerun this command"
}

# Succeeds if a drop-in changes who runs the agent, or what is run. systemctl ignores the drop-ins of a missing unit.
has_identity_drop_in() {
  for root in /etc /run /usr/local/lib /usr/lib /lib; do
    grep -Eqs '^[[:space:]]*(User|Group|SupplementaryGroups|ExecStart)[[:space:]]*=' \
      "$root"/systemd/system/serf.service.d/*.conf "$root"/systemd/system/serf@*.service.d/*.conf \
      "$root"/systemd/system/service.d/*.conf && return
  done
  return 1
}

# DIRECTORY/: succeeds only if _serf certainly cannot search it. A new user will have the permissions of "others".
is_closed_to_service() {
  if getent passwd _serf >/dev/null; then
    runuser -u _serf -- test ! -x "$1" 2>/dev/null
    return
  fi
  parent=$1
  while [ "$parent" != "${parent%/*}" ]; do
    parent=${parent%/*}
    [ -z "$(find "$parent/" -prune ! -perm -001)" ] || return 0
  done
  return 1
}

# FOLDER: installs what the packages do.
install_service() {
  add_accounts
  mkdir -p /etc/serf
  # An existing agent without a unit is started some other way, and is already using the ports.
  is_first=$([ -z "$present" ] && ! has_unit serf.service && echo yes) || true
  for unit in serf.service serf@.service; do install_unit "$1/$unit" "/etc/systemd/system/$unit"; done
  if [ -d /etc/needrestart/conf.d ] && [ ! -e /etc/needrestart/conf.d/serf.conf ]; then
    install -m 644 "$1/needrestart.conf" /etc/needrestart/conf.d/serf.conf
  fi
}

start_service() {
  if [ -n "$is_first" ]; then systemctl --quiet enable serf.service; fi
  [ -d /run/systemd/system ] || return 0
  systemctl daemon-reload
  if [ -n "$is_first" ]; then start_agent; fi
  [ -n "$present" ] || return 0
  running=$(running_units serf.service 'serf@*.service')
  for unit in $running; do restart_agent "$unit"; done
  [ -n "$running" ] || echo "serf: The service is not running. If you run the agent some other way, restart it yourself."
}

# SOURCE TARGET. TARGET.dist is the unit of the version that this script has installed last. A unit that differs from
# it may have been edited, for example to change the user, so it is kept.
install_unit() {
  name=${2##*/}
  sed "s|/usr/bin/serf|$serf|g" "$1" >"$work/unit"
  if { [ ! -e "$2" ] && ! has_unit "$name"; } || are_equal "$2" "$2.dist"; then
    install -m 644 "$work/unit" "$2"
  elif ! are_equal "$2" "$work/unit"; then
    echo "serf: $name may contain local changes, so it was not replaced. Compare it with $2.dist."
  fi
  install -m 644 "$work/unit" "$2.dist"
}

# Succeeds if the executable is on this host without its service, for example because it was only copied.
lacks_service() {
  [ -z "$executable_only" ] && has systemctl && ! { getent passwd _serf >/dev/null && has_unit serf.service; }
}

# FLAGS OF serf init. That command prints its own instructions for starting the agent.
explain_missing_service() {
  echo "serf: No service was installed or restarted, because the service needs systemd 244 or later."
  if [ -n "$present" ]; then
    echo "serf: If an agent is still running an earlier version, restart it yourself."
  elif [ $# = 0 ]; then
    echo "serf: To set up an encrypted cluster, run: $serf init -dir=/etc/serf"
    echo "serf: Then start the agent from your init system, or run: $serf agent -config-dir=/etc/serf"
  fi
}

warn_of_old_systemd() {
  systemd=$(systemd_version)
  [ "${systemd:-244}" -ge 244 ] ||
    echo "serf: With systemd $systemd, the agent leaves its cluster on every restart. The service needs systemd 244 or later." >&2
}

# An earlier run can have been interrupted after it had replaced the executable.
finish_installation() {
  case $(dpkg-query --show --showformat='${db:Status-Status}' serf 2>/dev/null) in
  unpacked | half-configured) DEBIAN_FRONTEND=noninteractive dpkg --force-confold --configure serf ;;
  esac
  [ -d /run/systemd/system ] || return 0
  for unit in $(running_units serf.service 'serf@*.service'); do
    case $(readlink "/proc/$(agent_of "$unit")/exe") in
    "$serf"*" (deleted)")
      echo "serf: $unit is still running the old executable, so it needs a restart."
      systemctl daemon-reload
      restart_agent "$unit"
      ;;
    esac
  done
}

install_serf() {
  if is_lower "$version" "${present_version:-0}" || { [ "$present_version" = "$version" ] && ! lacks_service; }; then
    serf=$present
    echo "serf: Version $present_version is installed already."
    [ -n "$executable_only" ] || finish_installation
    return
  fi
  case $(choose_format) in
  deb) install_deb ;;
  rpm) install_rpm ;;
  archive) install_archive ;;
  esac
  echo "serf: Version $version is installed as $serf."
}

# Sets $input to the file from which `serf init` reads a secret. In `curl | sh`, standard input is this script.
choose_input() {
  input=
  if [ -f "$0" ] && grep -qs '^# Installs or upgrades Serf' "$0"; then return; fi
  input=/dev/null
  case " $* " in *" -join=- "* | *" --join=- "* | *" -join - "* | *" --join - "*) ;; *) return ;; esac
  has_terminal || fail "-join=- needs a terminal, because standard input may be the script itself. Use -join=FILE"
  input=/dev/tty
}

fail_set_up() {
  fail "The setup was not completed${has_systemd:+, so no service was enabled}. Fix the problem, then rerun this command"
}

# NAME: prints a field of the JSON that `serf init` has printed.
result_field() {
  sed -n "s/^  \"$1\": //p" "$work/output" | tr -d '",'
}

# Runs `serf init`, and starts the service that it names.
set_up() {
  has_systemd=$([ -z "$executable_only" ] && [ -d /run/systemd/system ] && echo yes) || true
  trap fail_set_up HUP INT TERM
  # The installation has started this agent without a key.
  if [ -n "$has_systemd" ] && [ -z "$present" ]; then systemctl --quiet disable --now serf.service; fi
  if [ -n "$has_systemd" ]; then set -- -format=json "$@"; fi
  if [ -z "$input" ]; then "$serf" init "$@"; else "$serf" init "$@" <"$input"; fi >"$work/output" ||
    { cat "$work/output" && fail_set_up; }
  if ! grep -qx '{' "$work/output"; then
    cat "$work/output"
    return
  fi
  # The list `messages` has the only lines with this indent.
  sed -n 's/^    "\(.*\)",\{0,1\}$/\1/p' "$work/output" | sed 's/\\\(.\)/\1/g'
  if grep -q '^    "On each further host' "$work/output"; then
    echo "serf: On a host that does not have serf yet, run this installer with -join=- instead."
  fi
  unit=$(result_field unit)
  if [ -z "$unit" ] || [ -n "$executable_only" ]; then return; fi
  systemctl cat "$unit" | grep -q /etc/serf ||
    fail "Your unit $unit.service would run without the key. Add -config-dir=/etc/$unit to its command line, and restart it"
  if [ "$(result_field restart)" = true ]; then verb=restart; else verb=start; fi
  if [ "$verb" = restart ] || ! systemctl --quiet is-active "$unit"; then launched=$unit.service; fi
  # If an agent that is started in another way has the ports, the start fails, and the unit must stay disabled.
  { check_unit "$verb" "$unit.service" && launch "$verb" "$unit.service"; } || fail_set_up
  systemctl --quiet enable "$unit"
  echo "serf: The service $unit runs."
}

# A script that upgrades one host after another must stop here. The Debian package also tries a unit that was stopped.
check_restarts() {
  for unit in $was_running; do
    if [ "$unit" != "$launched" ] && grep -qsxF "$unit" "$SERF_FAILED_RESTARTS"; then
      fail "The upgrade of $unit was not completed. Fix the error above, then run: systemctl restart $unit"
    fi
  done
}

# UNIT. Succeeds if the agent is running and stays up, or if it was stopped.
is_settled() {
  case $(property_of "$1" ActiveState) in
  failed) return 1 ;;
  inactive | deactivating) return 0 ;;
  # This waits for the result of systemd's current or next attempt.
  activating) systemctl start "$1" 2>/dev/null || return 1 ;;
  esac
  [ "$(property_of "$1" NRestarts)" != 0 ] || return 0
  # An agent that has crashed before may only be up between two crashes.
  invocation=$(property_of "$1" InvocationID)
  sleep 3
  [ "$(property_of "$1" InvocationID)" = "$invocation" ] && systemctl --quiet is-active "$1"
}

# An earlier run can have left an agent that does not start. A failed unit is not started here, because a stop that
# times out leaves the same state.
check_agents() {
  for unit in $should_run; do
    if [ "$unit" = "$launched" ] || is_settled "$unit"; then continue; fi
    echo "serf: If $unit is meant to be off, run: systemctl stop $unit; systemctl reset-failed $unit" >&2
    fail "$unit is failing. See 'journalctl --unit=$unit', fix the error, then run: systemctl restart $unit"
  done
}

may_replace=
for argument; do
  shift
  if [ "$argument" = --replace ]; then may_replace=yes; else set -- "$@" "$argument"; fi
done
init_flags=${1+" $*"}
find_system
[ "$(id -u)" = 0 ] || fail "The installation needs root. Use sudo"
choose_input "$@"
find_present
choose_executable
check_init_flags "$@"
confirm_replacement
umask 022
# apt reads the package as another user. The output of `serf init` has the secret.
work=$(mktemp -d)
staged=
trap 'rm -rf "$work" ${staged:+"$staged"}' EXIT
trap 'exit 1' HUP INT TERM
(umask 077 && : >"$work/output")
chmod 755 "$work"
export SERF_FAILED_RESTARTS="$work/failed-restarts"
was_running=
should_run=
if [ -z "$executable_only" ] && [ -d /run/systemd/system ]; then
  was_running=$(running_units serf.service 'serf@*.service' 2>/dev/null)
  # --state adds to the states of running units.
  should_run=$(running_units --state=failed serf.service 'serf@*.service' 2>/dev/null)
  # A first installation starts the agent.
  if [ -z "$present$init_flags" ]; then should_run="$should_run serf.service"; fi
fi
launched=
install_serf </dev/null
if [ -n "$executable_only" ]; then explain_missing_service "$@"; else warn_of_old_systemd; fi
if [ $# -gt 0 ]; then set_up "$@"; fi
check_restarts
check_agents
}
