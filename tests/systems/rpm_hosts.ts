/** Gives a booted Debian the program rpm, and a database that has what our package needs. */
import { runCommand } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { readReleaseFiles } from "../../scripts/build/release_archive.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { packRpm, rpmName } from "../../scripts/build/rpm_package.ts";
import { equal } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { downloadWithDependencies } from "./downloads.ts";

const TARGET = "x86_64-unknown-linux-gnu";
const BASE = `Name: base
Version: 1
Release: 1
Summary: Stands for the packages of the system
License: none
Provides: /bin/sh, glibc = 2.41, shadow-utils, tar
%description
%files
`;

const FEDORAS = `Name: golang-github-hashicorp-serf
Version: 0.10.1
Release: 1
Summary: Stands for Fedora's package of HashiCorp's Serf
License: none
AutoReqProv: no
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w0.gzdio
%description
%install
install -D %{_topdir}/hashicorp-serf %{buildroot}/usr/bin/serf
%files
/usr/bin/serf
`;

async function buildRpm(shared: string, name: string, spec: string): Promise<void> {
  await Deno.writeTextFile(`${shared}/${name}.spec`, spec);
  const args = ["-bb", "--define", `_topdir ${shared}`, `${shared}/${name}.spec`];
  const { code, stderr } = await runCommand("/usr/bin/rpmbuild", args, { env: Deno.env.toObject() });
  equal(code, 0, stderr);
}

/** Also puts a stand-in for Fedora's package into `/shared/RPMS`. */
export async function installRpm(host: BootedDebian, shared: string): Promise<void> {
  await downloadWithDependencies("rpm", `${shared}/rpm`);
  await buildRpm(shared, "base", BASE);
  await buildRpm(shared, "fedoras", FEDORAS);
  await host.run(`set -e; rm -rf /var/lib/apt/lists/*
    DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/rpm/*.deb
    mkdir -p /etc/rpm; echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros; rpm --install /shared/RPMS/*/base-*.rpm`);
}

/** @returns the name and the content of our package. @param version the one that rpm sees. */
export async function ourRpm(version: string): Promise<[string, Uint8Array]> {
  const files = await readReleaseFiles(ROOT, TARGET, OURS!);
  return [rpmName(version, TARGET)!, await packRpm(ROOT, version, TARGET, files, "none")];
}
