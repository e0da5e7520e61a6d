/** Finds event handlers that are valid, but probably don't do what the user intended. */
import { type EventFilter, parseEventFilters } from "../../handlers/event_filter.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import { type HandlerSpec, parseEventHandler } from "./handler_spec.ts";

/** Punctuation that someone may have typed in place of the equals sign, as in `user:deploy:cat`. */
const SEPARATOR_IN_NAME = /[:;|&<>/]/;
const SEPARATOR_FIRST = /^(?:[;|&,-]|:\s)/;

/**
 * @param spec a handler that {@linkcode parseEventHandler} accepts.
 * @returns a warning, or undefined if the handler looks fine.
 */
export function findHandlerMistake(spec: HandlerSpec): string | undefined {
  if (typeof spec !== "string") return findObjectMistake(parseEventHandler(spec));
  if (spec.trim() === "") return "an empty event handler has no effect";
  const split = spec.indexOf("=");
  if (split < 0) return findMissingEqualsSign(spec);
  if (spec.slice(split + 1).trim() === "") return `'${spec}' has no command after the equals sign`;
  const filters = spec.slice(0, split);
  // Event names may contain spaces, but some spaces are probably mistakes. For example, a space before a path or flag
  // suggests that part of the command ended up in the filter.
  if (/\s(?:,|$|-|\S*\/)|(?:^|[,:])\s/.test(filters)) {
    return `the filter '${filters}' has a space, so it matches only events with a space in their name`;
  }
  return findNameMistake(parseEventFilters(filters) ?? []);
}

/** Detects a command that starts with a filter. Suggests a correction only if it is clear where the filter ends. */
function findMissingEqualsSign(spec: string): string | undefined {
  const [, first = spec, command] = /^(\S+)\s+(.+)$/s.exec(spec.trim()) ?? [];
  const filters = parseEventFilters(first);
  if (filters === undefined || spec === "*") return undefined;
  const isClear = !filters.some(({ name }) => SEPARATOR_IN_NAME.test(name)) &&
    (command === undefined || !SEPARATOR_FIRST.test(command) && !/^(?:user:|query:|member-)/.test(command));
  if (!isClear) return `'${spec}' has no equals sign after the filter. Write it as FILTER=COMMAND`;
  return command === undefined
    ? `'${spec}' looks like a filter without a command. Write ${spec}=COMMAND`
    : `'${spec}' has no equals sign after the filter. Write ${first}=${command}`;
}

/** Detects likely mistakes: an empty command, or an event or tag with leading or trailing whitespace. */
function findObjectMistake({ script, filters, tags }: EventHandler): string | undefined {
  if (script.trim() === "") return "an empty event handler has no effect";
  const words = [...filters.map(({ name }) => name), ...[...tags].flat()];
  const word = words.find((each) => each !== each.trim());
  return word === undefined
    ? findNameMistake(filters)
    : `the handler's event or tag '${word}' begins or ends with a space. Remove the space`;
}

/** Detects a list or a pattern that would be read as a single name, such as `user:a;user:b` or `user:dep*`. */
function findNameMistake(filters: readonly EventFilter[]): string | undefined {
  const list = filters.find(({ name }) => /[,|]|[\s;](?:user:|query:|member-)/.test(name));
  if (list !== undefined) {
    return `'${list.name}' is treated as a single event name. To list several events, write user:a,user:b without spaces`;
  }
  const pattern = filters.find(({ name }) => name.includes("*"));
  return pattern &&
    `'${pattern.kind}:${pattern.name}' matches only that exact name, because names have no wildcards. ` +
      `List each name, or write '${pattern.kind}' to match all names`;
}
