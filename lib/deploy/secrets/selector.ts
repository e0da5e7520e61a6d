/** Turns a command's filters into the selector of a send, and describes selectors. */
import { listNames } from "../../base/human_text.ts";
import type { Clock } from "../../base/ports.ts";
import { type Selection, selectionFlags } from "../model/advised_command.ts";
import { isForAll, type Selector, shortHash } from "../model/sends.ts";
import { exactFilters, selectByTags, type Tagged } from "../model/tag_filters.ts";

/** Longer lists of names are hashed, and even those must fit in a send. */
const NAMES_LENGTH_MAX = 2_000;
const NODES_MAX = 1_200;

/**
 * A plain word such as `env=prod` must not select a later host in `preprod`, so it is made exact where that selects the
 * same members. Filters that don't describe the selected members, as after a handler has changed their tags, are
 * replaced by the members' names.
 * @throws {Error} if there are too many names.
 */
export async function selectorOf(
  { filterNodes, filterTags }: Selection,
  selected: readonly Tagged[],
  clock: Clock,
): Promise<Selector> {
  const filters = Object.fromEntries(Object.entries(filterTags).sort());
  if (filterNodes.length + Object.keys(filters).length === 0) return {};
  for (const tags of filterNodes.length === 0 ? [exactFilters(filters), filters] : []) {
    const matching = await selectByTags(selected, new Map(Object.entries(tags)), clock);
    if (matching.length === selected.length) return { tags };
  }
  if (selected.length > NODES_MAX) {
    throw new Error(
      `A command that changes secrets can name at most ${NODES_MAX} hosts. Select them with -tag`,
    );
  }
  return selectorOfNames(selected.map(({ name }) => name));
}

export function selectorOfNames(names: readonly string[]): Selector {
  const nodes = names.toSorted();
  return nodes.join().length <= NAMES_LENGTH_MAX ? { nodes } : { hashed: nodes.map(shortHash).join(" ") };
}

/** Such as `all hosts`, `web1 and web2` or `-tag 'env=^(prod)$'`. */
export function selectorText(to: Selector): string {
  if (to.tags !== undefined) return selectionFlags({ filterNodes: [], filterTags: to.tags }).join(" ");
  return isForAll(to) ? "all hosts" : to.nodes ? listNames(to.nodes) : "selected hosts";
}
