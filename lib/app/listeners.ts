/** Defines a shell function that checks whether a server listens on a public address or only on loopback. */

/**
 * Defines the shell function `reach PORT`. It prints `public`, `loopback`, or nothing if no process listens.
 *
 * The tables of Linux begin with the listeners, whose state is 0A. They have each 32 bits of an address in hexadecimal,
 * with the last byte first. The patterns stand for 127.0.0.0/8, its form in IPv6, and ::1.
 */
export const REACH_FUNCTION = `reach() {
  addresses=$(for table in /proc/self/net/tcp /proc/self/net/tcp6; do
    sed -n "1d; / 0A /!q; s/^ *[0-9]*: \\([0-9A-F]*\\):$(printf %04X "$1") .*/\\1/p" "$table" 2>/dev/null
  done)
  test -n "$addresses" || return 0
  if echo "$addresses" | grep -Eqvx '(0{16}FFFF0000)?.{6}7F|0{24}01000000'; then echo public; else echo loopback; fi
}`;
