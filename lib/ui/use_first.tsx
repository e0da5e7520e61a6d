/** A hook that shows only the first few items of a long list until the user expands it. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { countText } from "./format.ts";

/**
 * Shortens a list until the user asks for all of it.
 * @param noun what an item is, such as `service`.
 * @returns the items to show, and a button that expands or collapses the list. A short list has no button.
 */
export function useFirst<T>(
  items: readonly T[],
  count: number,
  noun: string,
): [readonly T[], ComponentChildren] {
  const [isExpanded, setExpanded] = useState(false);
  const button = items.length > count && (
    <button
      type="button"
      class="plain more"
      aria-expanded={isExpanded}
      onClick={() => setExpanded(!isExpanded)}
    >
      {isExpanded ? `Show fewer ${noun}s` : `Show ${countText(items.length - count, `more ${noun}`)}`}
    </button>
  );
  return [isExpanded ? items : items.slice(0, count), button];
}
