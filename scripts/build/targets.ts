/** The systems and processors for which the executable can be built. */
export const TARGETS: readonly string[] = [
  "x86_64-unknown-linux-gnu",
  "aarch64-unknown-linux-gnu",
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
