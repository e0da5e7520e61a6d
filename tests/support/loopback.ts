/** Linux answers on all of 127.0.0.0/8, on an interface called `lo`. macOS has only 127.0.0.1, on `lo0`. */
import { attempt } from "../../lib/base/attempt.ts";

export const LOOPBACK_INTERFACE =
  Deno.networkInterfaces().find(({ address }) => address === "127.0.0.1")!.name;

export function hasAddress(hostname: string): boolean {
  using listener = attempt(() => Deno.listen({ hostname, port: 0 }));
  return listener !== undefined;
}

/** Options for `Deno.test` that skip a test, and say why, unless this host can listen on all the addresses. */
export function needingAddresses(
  addresses: readonly string[],
  name: string,
): { name: string; ignore: boolean } {
  const missing = addresses.find((address) => !hasAddress(address));
  return missing === undefined
    ? { name, ignore: false }
    : { name: `${name} (skipped: this host lacks the address ${missing})`, ignore: true };
}
