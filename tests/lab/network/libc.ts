/** System calls that the simulated network of a test needs, and that Deno does not offer. Linux only. */

const SYMBOLS = {
  open: { parameters: ["buffer", "i32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  ioctl: { parameters: ["i32", "usize", "buffer"], result: "i32" },
  read: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  write: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  poll: { parameters: ["buffer", "usize", "i32"], result: "i32" },
} as const;

/** The loaded C library. Its functions return a negative number after an error. */
export type Libc = Deno.DynamicLibrary<typeof SYMBOLS>;

/** Opens the C library. Each thread must open and close the library itself. */
export function openLibc(): Libc {
  return Deno.dlopen("libc.so.6", SYMBOLS);
}
