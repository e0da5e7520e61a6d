# scripts/build/rpm_package.ts fills in the words in capitals, and puts the files into the directory `tree`.
# The program is appended to its runtime, so stripping would destroy it.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

Name: serf
Version: VERSION
Release: 1
Summary: Cluster membership, failure detection and orchestration
License: MPL-2.0
AutoReqProv: no
Requires: glibc >= 2.27
# For `serf app`. Minimal installations lack it.
Requires: tar
# For signed versions.
Recommends: openssh-clients
Requires(post): (shadow-utils or shadow)
# Fedora's package of HashiCorp's Serf has /usr/bin/serf too.
Obsoletes: golang-github-hashicorp-serf < 1

%description
Each machine runs an agent. The agents find each other by gossip, notice
failures within seconds, and run scripts when members join, leave or fail, or
when an event is sent. There is no central server.

%install
cp -a %{_topdir}/tree/. %{buildroot}

%files
%defattr(-,root,root,755)
%dir /etc/serf
%doc /usr/share/doc/serf
%license /usr/share/licenses/serf
/usr/share/serf
FILES

# $1 is the number of versions that are installed after this step.
%post
#AGENTS#
add_accounts
if [ "$1" = 1 ]; then systemctl --quiet enable serf.service 2>/dev/null || true; fi
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || true
# At the first installation, a unit of the administrator can run HashiCorp's agent.
was_running=$(running_units serf.service)
for unit in $was_running $(running_units 'serf@*.service'); do restart_agent "$unit"; done
if [ "$1" = 1 ] && [ -z "$was_running" ]; then start_agent; fi

%preun
#AGENTS#
[ "$1" = 0 ] || exit 0
if [ -d /run/systemd/system ]; then stop_agents; fi
rm -f /etc/systemd/system/*.wants/serf.service /etc/systemd/system/*.wants/serf@*.service

%postun
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
