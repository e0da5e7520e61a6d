/** The costly attacks of streams_test.ts, against a program that uses the library. */
import { testMembers } from "../support/attacked_members.ts";
import { occupyStreams, sendExpanding, sendNested, sendSlowly } from "../support/hostile_gossip.ts";

testMembers(
  "a member survives compression bombs, deep nesting, slow senders and connection floods",
  "127.0.94.2",
  {
    sendExpanding,
    sendNested,
    sendSlowly,
    // A member has at most 256 streams. So 1200 clients displace the push/pulls from their own address until they stop.
    occupyStreams: (host) => occupyStreams(host, false),
  },
);
