/** Extracts addresses from a line of `join_command` output, such as `["10.0.0.1/32", null]`. See joining.md. */
import { parseIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { splitJoinAddress } from "../../base/host_port.ts";
import { type IpNetwork, parseNetwork } from "../../base/ip_network.ts";

/** Matches host names and IPv4 addresses, but not bare numbers. The join will show whether they exist. */
const HOST = /^(?!\d+$)[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u;
/** Matches the text between separators, quotes and the brackets of lists. The brackets of `[::1]:7946` stay. */
const WORD = /(?:\[[0-9a-f]{0,4}:[0-9a-f]{0,4}:[0-9a-f:.]{0,40}\]|[^\s,;"'[\]])+/gi;
/** Matches what tools print for a host without an address. A script may have appended the port. */
const NO_VALUE = /^(?:[<(]?(?:none|null|nil)[>)]?|undefined|n\/a|-+)(?::\d+)?$/i;
/** Matches `NODE/ADDRESS`, where the node name may have several words but must not look like a list. */
const NAMED = /^[^/,;"'[\].:\t]+\/[^/\s]+$/;
/** Matches a message such as `No resources found`. Each of its words could be the name of a host. */
const SENTENCE = /^\p{Lu}\p{Ll}+ \p{Ll}+\b|(?:^| )(?:no|not|is|to|in|for)(?: |$)/u;
/** Matches words that are typical of error messages and unlikely to be host names, whether bare or quoted. */
const ERROR_WORD = new RegExp(
  "^(?:error|fail(?:ed|ure)|fatal|cannot|unable|denied|refused|reset|broken|closed|aborted|killed|terminated|timeout|" +
    "timed|exceeded|expired|throttled|unauthorized|unauthenticated|forbidden|unreachable|unavailable|invalid|" +
    "missing|required|unexpected|nxdomain|servfail)\\.?$",
  "i",
);
/** Matches two words in a row that have only letters. */
const PLAIN_WORDS = /(?:^| )\p{L}+ \p{L}+\.?(?: |$)/u;

/**
 * @param line trimmed, and with any comment removed.
 * @param hasFailed true if the command failed. Plain words are then treated as an error message, in any language.
 * @returns the addresses in the forms of `retry_join`. Undefined if the line has other text too. Its addresses are then
 *   not used, because an error message can name a server that is not an agent.
 */
export function addressesIn(line: string, hasFailed: boolean): string[] | undefined {
  // In YAML, a hyphen begins each item of a list.
  const text = line.replace(/^- +/, "");
  if (NAMED.test(text) && !NO_VALUE.test(text) && isAddress(text)) return [text];
  if (text.includes(" ") && SENTENCE.test(text) || hasFailed && PLAIN_WORDS.test(text)) return undefined;
  const words = (text.match(WORD) ?? []).filter((word) => !NO_VALUE.test(word)).map(withoutPrefixLength);
  return words.every((word) => isAddress(word) && !ERROR_WORD.test(word)) ? words : undefined;
}

/** Converts `10.0.0.1/24` to `10.0.0.1`. Leaves a network such as `10.0.0.0/24` unchanged, since it is not an address. */
function withoutPrefixLength(word: string): string {
  const network = parseNetwork(word);
  return network !== undefined && namesHost(network) ? word.split("/")[0]! : word;
}

function namesHost({ ip, prefixLength }: IpNetwork): boolean {
  // In a network of one or two addresses, each belongs to a host.
  if (prefixLength >= 8 * ip.length - 1) return true;
  return ip.some((byte, index) => (byte & 0xff >> Math.min(8, Math.max(0, prefixLength - 8 * index))) !== 0);
}

/** True for the formats that `retry_join` accepts, including an optional `NODE/` prefix. */
function isAddress(text: string): boolean {
  const host = attempt(() => splitJoinAddress(text.slice(text.indexOf("/") + 1), 1).host);
  return host !== undefined && !text.startsWith("/") && (parseIp(host) !== undefined || HOST.test(host));
}
