/**
 * Warns about numbers in a config file that the agent ignores or adjusts, such as a negative size or a fraction. These
 * are not errors, because HashiCorp's agent accepts them.
 */
import { LONG_MESSAGE_BYTES_MAX } from "../../serf/options.ts";
import { OPTION_ENTRIES } from "./config_layer.ts";

/** The largest payload of a UDP datagram over IPv4. */
const DATAGRAM_BYTES_MAX = 65_507;

/** The largest useful value for each size option. A larger value causes a warning, not an error. */
const SIZES_MAX: Readonly<Record<string, number>> = {
  query_size_limit: LONG_MESSAGE_BYTES_MAX,
  query_response_size_limit: DATAGRAM_BYTES_MAX,
};

/** Returns a warning if the number won't take effect as written. `key` is case-insensitive. */
export function findNumberMistake(key: string, value: number): string | undefined {
  const option = OPTION_ENTRIES.find(([, option]) => option.key === key.toLowerCase())?.[1];
  if (option?.type !== "int" && option?.type !== "positive") return undefined;
  if (value < 0) {
    if (option.type === "positive") {
      return `${value} is negative, so it is ignored. Remove it, or write 1 or more`;
    }
    if (option.unit === "bytes") return `${value} is negative, so no message fits. Write a number of bytes`;
    return `${value} is negative, so there is no limit. Write 0 for no limit, or a number of ${option.unit}`;
  }
  const most = SIZES_MAX[option.key!] ?? Infinity;
  if (value > most) return `a size above ${most} bytes has no effect. Write at most ${most}`;
  if (Number.isInteger(value)) return undefined;
  return `the fractional part of ${value} has no effect, so the value is ${
    Math.trunc(value)
  }. Write a whole number`;
}
