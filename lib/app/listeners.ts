/** Defines shell functions that inspect the sockets that listen on a port. */

/**
 * Defines `listeners PORT`, which prints one line per listening socket, with its address, inode and user ID. Linux
 * lists listening sockets (state 0A) first in its TCP tables. The user ID is in column 8, and the inode is in column
 * 10.
 */
export const LISTENERS_FUNCTION = `listeners() {
  for table in /proc/self/net/tcp /proc/self/net/tcp6; do
    sed -En "1d; / 0A /!q; s/^ *[0-9]+: ([0-9A-F]+):$(printf %04X "$1")( +[^ ]+){5} +([0-9]+) +[^ ]+ +([0-9]+).*/\\1 \\4 \\3/p" "$table" 2>/dev/null
  done
}`;

/** Filters the output of `listeners` for the sockets that accept connections to 127.0.0.1. Fails if there are none. */
export const AT_LOCALHOST = "grep -E '^(0{32}|(0{16}FFFF0000)?(0{8}|0100007F)) '";

/**
 * Defines `listeners` and `reach PORT`. `reach` prints `public` or `loopback`, or nothing if no process is listening.
 *
 * The TCP tables show addresses in hexadecimal, as little-endian 32-bit words. The patterns match 127.0.0.0/8, its
 * IPv4-mapped IPv6 form, and ::1.
 */
export const REACH_FUNCTION = `${LISTENERS_FUNCTION}
reach() {
  sockets=$(listeners "$1")
  test -n "$sockets" || return 0
  if echo "$sockets" | grep -Eqv '^((0{16}FFFF0000)?.{6}7F|0{24}01000000) '; then echo public; else echo loopback; fi
}`;
