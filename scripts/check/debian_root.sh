#!/usr/bin/env bash
# Creates a Debian trixie system in a directory, and installs packages in that system. Tests run emulators in it.
# An existing system and its packages are kept. Needs root, debootstrap and access to Debian's package servers.
# DIRECTORY.tar is the system without these packages. A test builds the container image on it.
#
#     scripts/check/debian_root.sh DIRECTORY [PACKAGE...]
set -euo pipefail
root=$1
shift

if [ ! -e "$root/.complete" ]; then
  mkdir -p "$root"
  debootstrap --variant=minbase trixie "$root" >"$root.log" 2>&1 || { tail -n 20 "$root.log" && exit 1; }
  chroot "$root" apt-get clean
  tar --create --file="$root.tar" --directory="$root" .
  # Allows the installation of packages for Linux arm64 on x64.
  chroot "$root" dpkg --add-architecture arm64
  touch "$root/.complete"
fi

# Unlike Debian's installer, debootstrap creates no hosts file. Without it, Caddy would ask DNS to resolve localhost.
[ -e "$root/etc/hosts" ] || printf '127.0.0.1 localhost\n::1 localhost\n' >"$root/etc/hosts"

missing=()
for package in "$@"; do
  chroot "$root" dpkg -s "$package" >/dev/null 2>&1 || missing+=("$package")
done
[ ${#missing[@]} -eq 0 ] && exit
# systemd-resolved leaves a link there, whose target exists only in a booted system.
cp --remove-destination /etc/resolv.conf "$root/etc/resolv.conf"
# The mounts disappear when this process ends.
unshare --mount sh -c '
  root=$1
  shift
  mount --rbind /dev "$root/dev" && mount -t proc proc "$root/proc" && chroot "$root" apt-get update -qq &&
    DEBIAN_FRONTEND=noninteractive chroot "$root" apt-get install -y -qq --no-install-recommends "$@" &&
    chroot "$root" apt-get clean
' install "$root" "${missing[@]}" >"$root.log" 2>&1 || { tail -n 20 "$root.log" && exit 1; }
