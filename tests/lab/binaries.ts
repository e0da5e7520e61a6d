/** Finds our executable and HashiCorp's, and registers tests that need them. */
import { STATIC_MARK } from "../../scripts/build/executable/static/linker_inputs.ts";

/** The path of our executable, from $SERF_BINARY. Undefined when that variable names no file. */
export const OURS: string | undefined = existing(Deno.env.get("SERF_BINARY"));

/** The path of our static executable, from $SERF_STATIC, for the tests that are specifically about it. */
export const STATIC: string | undefined = existing(Deno.env.get("SERF_STATIC"));

/** The path of HashiCorp's executable, from $HASHICORP_SERF or Debian's package. Undefined when it is not installed. */
export const THEIRS: string | undefined = existing(Deno.env.get("HASHICORP_SERF") ?? "/usr/bin/serf");

/**
 * True if HashiCorp's executable is this release or a later one. `serf version` prints an outdated number, so this reads
 * the version that `go install` records, as `go version -m` does. Debian's build of 0.9.4 has none.
 */
export function theirsIsAtLeast(release: string): boolean {
  const content = THEIRS === undefined ? "" : new TextDecoder("latin1").decode(Deno.readFileSync(THEIRS));
  const version = /\nmod\tgithub\.com\/hashicorp\/serf\tv([\d.]+)/.exec(content)?.[1] ?? "0.9.4";
  return version.localeCompare(release, "en", { numeric: true }) >= 0;
}

/** Registers a test that needs our executable. Without it the test is reported as ignored. */
export function testOurs(name: string, run: (ours: string) => Promise<void>): void {
  Deno.test({ name, ignore: OURS === undefined, fn: () => run(OURS!) });
}

/** Registers a test that needs both executables. Without them the test is reported as ignored. */
export function testBoth(name: string, run: (ours: string, theirs: string) => Promise<void>): void {
  Deno.test({ name, ignore: OURS === undefined || THEIRS === undefined, fn: () => run(OURS!, THEIRS!) });
}

/** @returns `path` if it is the path of a file; undefined if not. */
export function existing(path: string | undefined): string | undefined {
  if (path === undefined || path === "") return undefined;
  try {
    return Deno.statSync(path).isFile ? path : undefined;
  } catch {
    return undefined;
  }
}

/** True for a script in place of an executable, as `deno task build --run-with-deno` writes it. */
export function isScript(path: string): boolean {
  return startOf(path).startsWith("#!");
}

/** True for the result of `deno task build --static`. */
export function isStatic(path: string): boolean {
  return startOf(path).includes(`${STATIC_MARK}\0`);
}

function startOf(path: string): string {
  using file = Deno.openSync(path);
  const start = new Uint8Array(4096);
  file.readSync(start);
  return new TextDecoder().decode(start);
}
