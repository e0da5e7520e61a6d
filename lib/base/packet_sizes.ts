/** The limits on the size of gossip packets. */

/** The values that users can give the option `packet_size`, in bytes of UDP payload. The largest one is the default. */
export const PACKET_SIZE_MIN = 576;
export const PACKET_SIZE_MAX = 1_400;
