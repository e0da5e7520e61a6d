/**
 * Escapes untrusted text for display. Otherwise, a member name could contain invisible characters, or Unicode direction
 * marks that reorder the surrounding text.
 */
import { type ComponentChildren, options } from "preact";
import { printableLine } from "../base/printable.ts";

/** The attributes whose values a user sees or hears. */
const SHOWN_ATTRIBUTES = ["title", "label", "aria-label"];

/** Matches a word in a right-to-left script, such as Hebrew or Arabic. */
const RIGHT_TO_LEFT = /([\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]+)/u;

/** Matches whole words between backticks. Backticks inside a name are left alone. */
const QUOTED = /(?<![^\s(])`([^`]+)`(?![^\s.,:;)])/;

/**
 * Escapes control characters and direction marks in all text of the page, as the commands do in a terminal. This happens
 * when an element is created, so no component can forget it. Values and keys stay as they are.
 */
export function escapeAllText(): void {
  const next = options.vnode;
  options.vnode = (vnode) => {
    const props = vnode.props as Record<string, unknown>;
    // Text nodes have no type and no props.
    if (vnode.type !== null) {
      for (const key of ["children", ...SHOWN_ATTRIBUTES]) if (key in props) props[key] = escaped(props[key]);
    }
    next?.(vnode);
  };
}

function escaped(value: unknown): unknown {
  return typeof value === "string" ? printableLine(value) : Array.isArray(value) ? value.map(escaped) : value;
}

/** A sentence with names in it. The names of checks, services and events are between backticks, and are shown as code. */
export function Sentence({ text }: { text: string }): ComponentChildren {
  return printableLine(text).split(QUOTED).map((part, index) =>
    index % 2 === 0 ? isolated(part) : <code key={index}>{isolated(part)}</code>
  );
}

/** Isolates right-to-left names, so that they do not swap places with the surrounding words. */
function isolated(text: string): ComponentChildren {
  return text.split(RIGHT_TO_LEFT).map((part, index) =>
    index % 2 === 0 ? part : <bdi key={index}>{part}</bdi>
  );
}
