/** Probes for the features that some contributors' machines lack. This module also runs on Node.js. */
import { createSocket } from "node:dgram";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { spawnSync } from "node:child_process";
import { networkInterfaces, tmpdir } from "node:os";
import process from "node:process";

export interface Capability {
  /** Completes the phrase "this host lacks". */
  readonly name: string;
  isPresent(): boolean;
}

/** Options for `Deno.test` that skip a test, and say why, unless this host has all the capabilities. */
export function needing(
  capabilities: readonly Capability[],
  name: string,
): { name: string; ignore: boolean } {
  const missing = capabilities.find((each) => !each.isPresent());
  return missing === undefined
    ? { name, ignore: false }
    : { name: `${name} (skipped: this host lacks ${missing.name})`, ignore: true };
}

export function program(name: string): Capability {
  const directories = (process.env["PATH"] ?? "").split(":");
  return { name, isPresent: () => directories.some((directory) => existsSync(`${directory}/${name}`)) };
}

export const PROC: Capability = { name: "/proc", isPresent: () => existsSync("/proc/self/stat") };

/** Containers often have no IPv6. */
export const IPV6: Capability = {
  name: "IPv6",
  isPresent: () => Object.values(networkInterfaces()).flat().some((each) => each?.address === "::1"),
};

/** APFS rejects these names. */
export const NON_UTF8_NAMES: Capability = {
  name: "support for file names that are not UTF-8",
  isPresent() {
    const cwd = mkdtempSync(`${tmpdir()}/probe-`);
    const { status } = spawnSync("sh", ["-c", 'name=$(printf "\\351"); touch "$name" && rm "$name"'], {
      cwd,
    });
    rmSync(cwd, { recursive: true });
    return status === 0;
  },
};

/** By default, macOS sends at most 9216 bytes in a datagram. */
export async function datagramsOf(bytes: number): Promise<Capability> {
  const socket = createSocket("udp4");
  await new Promise<void>((resolve) => socket.bind(0, "127.0.0.1", resolve));
  const error = await new Promise((resolve) =>
    socket.send(new Uint8Array(bytes), socket.address().port, "127.0.0.1", resolve)
  );
  await new Promise<void>((resolve) => socket.close(resolve));
  return { name: `support for datagrams of ${bytes} bytes`, isPresent: () => !error };
}
