export const X64_LINUX = "x86_64-unknown-linux-gnu";
/** The only Linux target on which kernels can have memory pages of 16 or 64 KiB. */
export const ARM64_LINUX = "aarch64-unknown-linux-gnu";

/** The systems and processors for which the executable can be built. */
export const TARGETS: readonly string[] = [
  X64_LINUX,
  ARM64_LINUX,
  "x86_64-apple-darwin",
  "aarch64-apple-darwin",
  "x86_64-pc-windows-msvc",
  "aarch64-pc-windows-msvc",
];

/** Exit code of a build when the runtime of a target cannot be downloaded. Other errors give 1. */
export const EXIT_UNREACHABLE = 3;

export function executableFor(target: string): string {
  return target.includes("windows") ? "serf.exe" : "serf";
}
