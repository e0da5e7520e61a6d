/**
 * Decides what each of the runtime's imports becomes in a static executable. The linker reports a missing symbol, but
 * it would silently accept two other mistakes, so the lists in this file record a review of each case.
 */
import { FUNCTIONS as LIBRARY_FUNCTIONS } from "../../../../lib/platform/process/c_library.ts";
import { FUNCTIONS as SIGNAL_FUNCTIONS } from "../../../../lib/platform/process/ignored_signals.ts";

/** The functions that `dlsym` can find. */
export const LOOKUP_NAMES: readonly string[] = [
  ...Object.keys({ ...LIBRARY_FUNCTIONS, ...SIGNAL_FUNCTIONS }),
  // Rust uses this function to choose the stack size of a thread.
  "__pthread_get_minstack",
  // Without this function, an SRV lookup opens /dev/urandom, and aborts if that fails.
  "getrandom",
];

/** start.c and hosts.c replace each of these functions with `static_NAME`. */
const REPLACED = ["__libc_start_main", "dlopen", "dlsym", "dlerror", "dlclose", "getaddrinfo"];

/**
 * A weak import is optional: the runtime takes another code path if it is null. glibc 2.36 provides these, so they must
 * be linked for the runtime to behave as it does in the dynamic executable.
 */
const WEAK_AND_LINKED = [
  "__cxa_finalize",
  "__cxa_thread_atexit_impl",
  "copy_file_range",
  "getrandom",
  "gettid",
  "pkey_alloc",
  "pkey_free",
  "pkey_get",
  "pkey_mprotect",
  "pkey_set",
  "posix_spawn_file_actions_addchdir_np",
  "statx",
];

/** These weak imports are also null in the dynamic executable on Debian 12. */
const WEAK_AND_NULL = [
  // Hooks for profilers, transactional memory, tracing and custom allocators.
  "__gmon_start__",
  "_ITM_deregisterTMCloneTable",
  "_ITM_registerTMCloneTable",
  "OPENSSL_memory_alloc",
  "OPENSSL_memory_free",
  "OPENSSL_memory_get_size",
  "OPENSSL_memory_realloc",
  "sdallocx",
  "ZSTD_trace_compress_begin",
  "ZSTD_trace_compress_end",
  "ZSTD_trace_decompress_begin",
  "ZSTD_trace_decompress_end",
  // Initializers for V8's thread-local variables, which need none.
  "_ZTHN2v88internal12trap_handler16TrapHandlerGuard10is_active_E",
  "_ZTHN2v88internal12trap_handler21g_thread_in_wasm_codeE",
  // Newer than glibc 2.36.
  "pidfd_getpid",
  "pidfd_spawnp",
  "posix_spawn_file_actions_addchdir",
];

/**
 * The shared glibc keeps old versions of a function, but the static one has only the current version, which may expect
 * other arguments. These current versions can safely replace their predecessors.
 */
const COMPATIBLE_VERSIONS = [
  // These only drop the obsolete `matherr` error handling.
  ...["expf", "exp2f", "logf", "log2f", "powf"].map((name) => `${name}@GLIBC_2.27`),
  ...["exp", "exp2", "log", "log2", "pow"].map((name) => `${name}@GLIBC_2.29`),
  ...["hypot", "hypotf"].map((name) => `${name}@GLIBC_2.35`),
  ...["fmod", "fmodf"].map((name) => `${name}@GLIBC_2.38`),
  // For a thread that has exited, this version returns 0 instead of ESRCH.
  "pthread_kill@GLIBC_2.34",
];

export interface DynamicSymbol {
  readonly name: string;
  readonly version: string | undefined;
  /** True for the version that newly linked programs get. */
  readonly isCurrent: boolean;
  readonly isWeak: boolean;
  /** Undefined for an import. */
  readonly address: string | undefined;
}

/** Parses the output of `nm --dynamic`, with lines such as `0000000000039370 T exp@@GLIBC_2.29`. */
export function parseSymbols(text: string): DynamicSymbol[] {
  return Array.from(
    text.matchAll(/^([0-9a-f]+)? +(\w) ([^@\s]+)(?:(@@?)(\S+))?$/gm),
    ([, address, kind, name, separator, version]) => ({
      name: name!,
      version,
      isCurrent: separator === "@@",
      isWeak: /[vw]/i.test(kind!),
      address,
    }),
  );
}

/**
 * @param exports the symbols of the shared libraries that correspond to the static ones.
 * @returns an assembler expression for each import, by name.
 * @throws {RangeError} if an import needs a review.
 */
export function resolveImports(
  imports: readonly DynamicSymbol[],
  exports: readonly DynamicSymbol[],
): Map<string, string> {
  const values = new Map<string, string>();
  const unreviewed: string[] = [];
  for (const symbol of imports) {
    const { name, version, isWeak } = symbol;
    if (REPLACED.includes(name)) values.set(name, `static_${name}`);
    else if (isWeak && WEAK_AND_NULL.includes(name)) values.set(name, "0");
    else if (isWeak && !WEAK_AND_LINKED.includes(name)) unreviewed.push(`weak symbol ${name}`);
    else if (!canUseCurrentVersion(symbol, exports)) unreviewed.push(`symbol version ${name}@${version}`);
    else values.set(name, name);
  }
  if (unreviewed.length > 0) throw new RangeError(`imports.ts has no review of ${unreviewed.join(", ")}`);
  return values;
}

function canUseCurrentVersion({ name, version }: DynamicSymbol, exports: readonly DynamicSymbol[]): boolean {
  if (version === undefined) return true;
  const versions = exports.filter((each) => each.name === name);
  const wanted = versions.find((each) => each.version === version);
  const current = versions.find(({ isCurrent }) => isCurrent);
  if (wanted === undefined || current === undefined) return false;
  // Many versions are aliases, for example because a function moved from libpthread to libc.
  return wanted.address === current.address || COMPATIBLE_VERSIONS.includes(`${name}@${current.version}`);
}
