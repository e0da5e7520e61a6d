import { deepEqual, equal } from "../../../support/assert.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { decodeUserStream, MessageType } from "../../../../lib/memberlist/messages/messages.ts";
import { StreamFrames } from "../../../../lib/memberlist/network/stream_frames.ts";
import { encodeUserFrame } from "../../../../lib/memberlist/network/user_stream.ts";
import { Label } from "../../../../lib/wire/label.ts";

Deno.test("encodeUserFrame() does not compress, even if compression is on", () => {
  const random = new SeededRandom(1, "frames");
  const message = new Uint8Array(5_000);
  const frames = new StreamFrames({ label: new Label(""), compression: true, keyring: undefined, random });
  const frame = encodeUserFrame(frames, message, "reply");
  equal(frame[0], MessageType.user);
  deepEqual(decodeUserStream(frames.decode(frame, "reply")), message);
});
