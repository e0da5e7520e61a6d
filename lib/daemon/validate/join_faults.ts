/** Detects join addresses that cannot be valid, such as `10.0.5`. */
import { errorText } from "../../base/error_text.ts";
import { withoutSecret } from "../../access/misplaced_secret.ts";
import type { Platform } from "../../platform/platform.ts";
import { resolveJoinAddress } from "../../agent/resolver.ts";
import { adviceOn } from "./advice.ts";
import type { FileFinding, Setting } from "./file_faults.ts";

/** Matches names that can exist in DNS: the last label is not a number. */
const NAME = /(?:^|\.)[^\s,.]*[^\s,.0-9][^\s,.]*\.?$/;
/** Matches several addresses in one string. */
const SEVERAL = /\S[\s,]+\S/;
const NOT_AN_ADDRESS = "is not an address";

/** Does not query DNS, because a name that is missing now may exist when the agent starts. */
export async function findJoinFaults(
  settings: readonly Setting[],
  platform: Platform,
): Promise<FileFinding[]> {
  const joins = settings.filter(({ field, value }) =>
    (field === "startJoin" || field === "retryJoin") && `${value}`.trim() !== ""
  );
  const texts = await Promise.all(joins.map(({ value }) => faultOf(`${value}`, platform)));
  const startJoins = texts.filter((_, index) => joins[index]!.field === "startJoin");
  // An agent exits if all addresses in start_join fail. With retry_join, it keeps running and retries.
  const canStart = startJoins.length === 0 || startJoins.includes(undefined);
  return joins.flatMap(({ file, line, key, field, value }, index) => {
    const text = texts[index];
    if (text === undefined) return [];
    const finding = { file, line, key, text, advice: adviceOn({ field, value }) };
    if (!canStart && field === "startJoin") return finding;
    // The agent's own validation has already warned about such a value, without quoting it.
    return text === NOT_AN_ADDRESS ? [] : { ...finding, isWarning: true };
  });
}

async function faultOf(address: string, platform: Platform): Promise<string | undefined> {
  if (withoutSecret(address) !== address) return NOT_AN_ADDRESS;
  // Skip the optional `NODE/` prefix, because a node name can contain spaces.
  if (SEVERAL.test(address.slice(address.indexOf("/") + 1))) {
    return 'contains more than one address. Use a list: ["10.0.0.1", "10.0.0.2"]';
  }
  const host = "127.0.0.1";
  const port = 1;
  try {
    await resolveJoinAddress(address, { defaultPort: port, family: undefined }, {
      resolveHost: (name) =>
        NAME.test(name) && !name.startsWith("/") ? Promise.resolve([host]) : platform.resolveHost(name),
      resolveService: () => Promise.resolve([{ host, port }]),
    });
    return undefined;
  } catch (error) {
    return errorText(error);
  }
}
