/** The limits on the size of gossip packets. */

/** The allowed range of the `packet_size` option, in bytes of UDP payload. The maximum is the default. */
export const PACKET_SIZE_MIN = 576;
export const PACKET_SIZE_MAX = 1_400;
