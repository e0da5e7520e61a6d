/** Lists the paths to the C library on Linux and macOS. */

/**
 * Where distributions keep the C library. They are full paths, because Deno would search for a bare file name in the
 * working directory, where another user can put a file.
 */
export const C_LIBRARIES: readonly string[] = [
  "/lib/x86_64-linux-gnu/libc.so.6",
  "/lib/aarch64-linux-gnu/libc.so.6",
  "/lib64/libc.so.6",
];

export const MACOS_C_LIBRARY = "/usr/lib/libSystem.B.dylib";
