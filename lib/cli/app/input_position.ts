/** Deno cannot tell the file offset of its standard input, but Linux can. */

/** @returns how many bytes of standard input have been read, by this process or by others that share the file. */
export function positionOfInput(): number {
  return Number(/^pos:\s*(\d+)$/m.exec(Deno.readTextFileSync("/proc/self/fdinfo/0"))![1]);
}
