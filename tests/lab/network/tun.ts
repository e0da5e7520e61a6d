/**
 * Creates TUN interfaces: network interfaces that are connected to a file instead of a network. Packets that a host
 * sends through the interface can be read from the file, one IP packet at a time. Packets that are written to the file
 * arrive at the host. If the interface is moved to another network namespace, the file still works.
 */
import type { Libc } from "./libc.ts";

const DEVICE = "/dev/net/tun";
/** The flags `O_RDWR`, `O_NONBLOCK` and `O_CLOEXEC` of Linux. */
const OPEN_FLAGS = 0o2 | 0o4000 | 0o2000000;
const TUNSETIFF = 0x400454can;
/** The type of an interface for IP packets without an additional header. */
const IFF_TUN_NO_PI = 0x1001;
/** Size of `struct ifreq`, which has the name of an interface and then its flags. */
const REQUEST_BYTES = 40;
const NAME_BYTES = 16;

/**
 * Creates an interface in the namespace of this process. It exists until the file is closed.
 *
 * @param name at most 15 characters.
 * @returns the non-blocking file descriptor. The caller closes it.
 */
export function openTun(libc: Libc, name: string): number {
  const fd = libc.symbols.open(new TextEncoder().encode(`${DEVICE}\0`), OPEN_FLAGS);
  if (fd < 0) throw new Error(`${DEVICE} cannot be opened`);
  const request = new Uint8Array(REQUEST_BYTES);
  new TextEncoder().encodeInto(name, request.subarray(0, NAME_BYTES - 1));
  new DataView(request.buffer).setUint16(NAME_BYTES, IFF_TUN_NO_PI, true);
  if (libc.symbols.ioctl(fd, TUNSETIFF, request) < 0) {
    libc.symbols.close(fd);
    throw new Error(`no interface ${name} can be made`);
  }
  return fd;
}
