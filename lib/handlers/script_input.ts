/** Builds the environment variables and standard input for a handler script. See event-rules.md. */
import { ipText } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { encodeText } from "../base/byte_text.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { ListedMember } from "../serf/members/member.ts";

/** The data about the local node that scripts receive. */
export interface TaggedNode {
  readonly name: string;
  readonly tags: ReadonlyMap<string, string>;
}

const NEWLINE = 0x0a;

/**
 * The environment variables that a script gets on top of the agent's: `SERF_EVENT`, `SERF_SELF_NAME`, `SERF_SELF_ROLE`,
 * and one `SERF_TAG_<NAME>` per tag. `SERF_SELF_ROLE` is the value of the `role` tag, or empty if there is none. For a
 * user event or query, two more variables hold its name and Lamport time.
 */
export function scriptEnvironment(event: SerfEvent, self: TaggedNode): Record<string, string> {
  const env: Record<string, string> = {
    SERF_EVENT: event.type,
    SERF_SELF_NAME: self.name,
    SERF_SELF_ROLE: self.tags.get("role") ?? "",
  };
  for (const [key, value] of self.tags) env[`SERF_TAG_${variableName(key)}`] = value;
  if (event.type === "user") {
    env["SERF_USER_EVENT"] = event.name;
    env["SERF_USER_LTIME"] = String(event.lTime);
  } else if (event.type === "query") {
    env["SERF_QUERY_NAME"] = event.name;
    env["SERF_QUERY_LTIME"] = String(event.lTime);
  }
  return env;
}

/** Converts a tag's name to upper case, and replaces all characters except `A-Z0-9_` with `_`. */
function variableName(key: string): string {
  return Array.from(key, (character) => /^[A-Z0-9_]$/.exec(character.toUpperCase())?.[0] ?? "_").join("");
}

/**
 * A script's standard input. For a member event, this is one line per member: `NAME TAB IP TAB ROLE TAB TAGS LF`. For a
 * user event or query, it is the payload, with a trailing newline added if missing. An empty payload stays empty.
 */
export function scriptInput(event: SerfEvent): Uint8Array {
  if (event.type === "user" || event.type === "query") return withNewline(event.payload ?? NO_BYTES);
  return encodeText(event.members.map(memberLine).join(""));
}

function memberLine(member: ListedMember): string {
  const tags = Array.from(member.tags, ([key, value]) => `${key}=${value}`).join(",");
  const role = member.tags.get("role") ?? "";
  return `${cleaned(member.name)}\t${ipText(member.ip)}\t${cleaned(role)}\t${cleaned(tags)}\n`;
}

/** Escapes tabs and newlines as `\t` and `\n`, because they separate fields and lines. Nothing else is escaped. */
function cleaned(text: string): string {
  return text.replaceAll("\t", "\\t").replaceAll("\n", "\\n");
}

function withNewline(payload: Uint8Array): Uint8Array {
  if (payload.length === 0 || payload.at(-1) === NEWLINE) return payload;
  const line = new Uint8Array(payload.length + 1);
  line.set(payload);
  line[payload.length] = NEWLINE;
  return line;
}
