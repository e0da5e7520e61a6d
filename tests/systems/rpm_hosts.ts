/** Gives a booted Debian the program rpm, and a database that has what our package needs. */
import { runCommand } from "../../lab/agents.ts";
import { OURS } from "../../lab/binaries.ts";
import { readReleaseFiles } from "../../scripts/build/release_archive.ts";
import { ROOT } from "../../lab/root.ts";
import { packRpm, rpmName } from "../../scripts/build/rpm_package.ts";
import { equal } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { downloadWithDependencies } from "./tutorial_hosts.ts";

const TARGET = "x86_64-unknown-linux-gnu";
const BASE = `Name: base
Version: 1
Release: 1
Summary: Stands for the packages of the system
License: none
Provides: /bin/sh, glibc = 2.41, shadow-utils
%description
%files
`;

export async function installRpm(host: BootedDebian, shared: string): Promise<void> {
  await downloadWithDependencies("rpm", `${shared}/rpm`);
  await Deno.writeTextFile(`${shared}/base.spec`, BASE);
  const built = await runCommand("/usr/bin/rpmbuild", [
    "-bb",
    "--define",
    `_topdir ${shared}`,
    `${shared}/base.spec`,
  ], {
    env: Deno.env.toObject(),
  });
  equal(built.code, 0, built.stderr);
  await host.run(`set -e; rm -rf /var/lib/apt/lists/*
    DEBIAN_FRONTEND=noninteractive apt-get install -y /shared/rpm/*.deb
    mkdir -p /etc/rpm; echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros; rpm --install /shared/RPMS/*/base-*.rpm`);
}

/** @returns the name and the content of our package. @param version the one that rpm sees. */
export async function ourRpm(version: string): Promise<[string, Uint8Array]> {
  const files = await readReleaseFiles(ROOT, TARGET, OURS!);
  return [rpmName(version, TARGET)!, await packRpm(ROOT, version, TARGET, files, "none")];
}
