/** Defines shell functions that inspect the sockets that listen on a port. */

/**
 * Defines `listeners PORT`, which prints the address, inode and user ID of each socket, on one line each. The tables of
 * Linux begin with the listeners, whose state is 0A. The user ID is in the eighth column, and the inode in the tenth.
 */
export const LISTENERS_FUNCTION = `listeners() {
  for table in /proc/self/net/tcp /proc/self/net/tcp6; do
    sed -En "1d; / 0A /!q; s/^ *[0-9]+: ([0-9A-F]+):$(printf %04X "$1")( +[^ ]+){5} +([0-9]+) +[^ ]+ +([0-9]+).*/\\1 \\4 \\3/p" "$table" 2>/dev/null
  done
}`;

/**
 * Defines `listeners`, and `reach PORT`, which prints `public`, `loopback`, or nothing if no process listens.
 *
 * The tables have each 32 bits of an address in hexadecimal, with the last byte first. The patterns stand for 127.0.0.0/8,
 * its form in IPv6, and ::1.
 */
export const REACH_FUNCTION = `${LISTENERS_FUNCTION}
reach() {
  sockets=$(listeners "$1")
  test -n "$sockets" || return 0
  if echo "$sockets" | grep -Eqv '^((0{16}FFFF0000)?.{6}7F|0{24}01000000) '; then echo public; else echo loopback; fi
}`;
