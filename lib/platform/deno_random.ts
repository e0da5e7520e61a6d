/** Creates the random number generator for Deno, using `/dev/urandom` if it is readable. */
import { attempt } from "../base/attempt.ts";
import { isPermitted } from "./permitted.ts";
import { SystemRandom } from "./system_random.ts";

/** Shared by the whole process, because it is never closed. */
const randomDevice = isPermitted({ name: "read", path: "/dev/urandom" })
  ? attempt(() => Deno.openSync("/dev/urandom"))
  : undefined;

export function createRandom(): SystemRandom {
  return new SystemRandom(randomDevice);
}
