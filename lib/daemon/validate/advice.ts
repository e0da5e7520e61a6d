/**
 * Suggests fixes for invalid settings. The error messages themselves only state the problem, and often use the same
 * wording as HashiCorp's Serf.
 */
import type { OptionField } from "../../agent/config/agent_options.ts";
import { EVENT_KINDS, parseEventFilter } from "../../handlers/event_filter.ts";
import { nearestWord } from "../../base/spelling.ts";

/** Example values for the list and object options that people often get wrong. */
const EXAMPLES: Readonly<Record<string, string>> = {
  allowed_networks: '["10.0.0.0/8"]',
  checks: '[{"tags": {"web": "8080"}, "tcp": "127.0.0.1:8080"}]',
  event_handlers: '["member-join=/opt/joined.sh"]',
  reconnect_timeout_by_tag: '{"role=pod": "5m"}',
  retry_join: '["10.0.0.1"]',
  start_join: '["10.0.0.1"]',
  tags: '{"role": "web"}',
};

/** Advice about a value of the wrong type. @param key such as `retry_join`. */
export function adviceOnType(key: string): string | undefined {
  if (key.startsWith("reconnect_timeout_by_tag[")) return 'Write a duration, such as "5m"';
  const example = Object.hasOwn(EXAMPLES, key) ? EXAMPLES[key] : undefined;
  return example && `Write it as ${example}`;
}

/**
 * Advice about a value that an agent refuses, or that it cannot use.
 * @param setting its value has the type of the option. A list has one item.
 */
export function adviceOn(
  { field, value }: { readonly field: OptionField; readonly value: unknown },
): string | undefined {
  switch (field) {
    case "eventHandlers": {
      const [spec] = value as readonly unknown[];
      return typeof spec === "string" ? adviceOnHandler(spec) : undefined;
    }
    case "dnsAddr":
    case "httpAddr":
    case "rpcAddr":
      return /^\d+$/.test(`${value}`) ? `Write it as "127.0.0.1:${value}"` : undefined;
    case "retryJoin":
    case "startJoin":
      return adviceOnAddress(`${value}`);
    case "reconnectTimeoutByTag": {
      const rules = [...(value as ReadonlyMap<string, string>).keys()];
      return rules.some((rule) => /^ | $| =|= /.test(rule)) ? "Remove the spaces around the tag" : undefined;
    }
    default:
      return undefined;
  }
}

/** @param spec `FILTERS=SCRIPT`, with an unknown event. */
function adviceOnHandler(spec: string): string | undefined {
  const filters = spec.slice(0, Math.max(0, spec.indexOf("="))).split(",");
  const bad = filters.find((filter) => parseEventFilter(filter) === undefined);
  if (bad === undefined) return undefined;
  const event = bad.trim();
  if (event === "") return "Remove the extra comma";
  if (parseEventFilter(event) !== undefined) return `Remove the spaces around '${event}'`;
  const known = EVENT_KINDS.find((kind) => kind.endsWith(`-${event.toLowerCase()}`)) ??
    nearestWord(event, EVENT_KINDS);
  if (known !== undefined) return `Did you mean '${known}'?`;
  // `LANG=C ./x.sh` and `./x.sh --all=1` are commands.
  return /^[^\s/]*[a-z][^\s/]*$/.test(event)
    ? `For a user event, write 'user:${event.replace(/^.*:|^(?:user|event)[-_]/, "")}'`
    : "A command with an equals sign needs a filter, such as '*='";
}

function adviceOnAddress(address: string): string | undefined {
  if (address !== address.trim()) return "Remove the spaces around the address";
  if (address.includes("://")) return `Write it without '${address.slice(0, address.indexOf("://") + 3)}'`;
  const port = /(?:^[^:]*|\]):([^:]*)$/.exec(address)?.[1];
  if (port !== undefined && !(parseInt(port) <= 65_535)) {
    return "The port must be a number from 1 to 65535";
  }
  if (/\/\d+$/.test(address)) return "Write the address of an agent, not a network";
  return undefined;
}
