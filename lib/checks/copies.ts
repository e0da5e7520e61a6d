/** Derives the state of each service copy (one instance of a service) from the agent's health check results. */
import { META_BYTES_MAX } from "../memberlist/state/node_state.ts";
import { type CopyState, DEFAULT_WEIGHT, portsOf, type ServiceCopy, tagsOf } from "../base/service_copy.ts";
import { encodeMeta, encodeTags, readCopies } from "../serf/members/tags.ts";
import { ConfigError } from "../support/config_error.ts";
import type { CheckSpec, Tags } from "./check_spec.ts";

/**
 * If several checks share a copy's tag, the state that comes first in this list wins. Note that DNS can fall back to a
 * failing copy.
 */
const PRECEDENCE: readonly CopyState[] = ["drained", "standby", "unknown", "failing", "passing"];

/** @param stateOf returns the state of one tag according to one check. */
export function copiesOf(
  specs: readonly CheckSpec[],
  stateOf: (index: number, service: string, value: string) => CopyState,
): ServiceCopy[] {
  const results = specs.flatMap(({ tags, weight }, index) =>
    Array.from(
      tags,
      ([service, value]) => ({ service, value, weight, state: stateOf(index, service, value) }),
    )
  );
  return Array.from(
    Map.groupBy(results, ({ service, value }) => JSON.stringify([service, value])).values(),
    (same) => {
      const weights = same.flatMap(({ weight }) => weight ?? []);
      const state = PRECEDENCE.find((state) => same.some((result) => result.state === state))!;
      return { ...same[0]!, state, weight: weights.length === 0 ? DEFAULT_WEIGHT : Math.min(...weights) };
    },
  );
}

/** The tags that are published when every check passes. */
export function allTagsOf(specs: readonly CheckSpec[]): Tags {
  return tagsOf(copiesOf(specs, () => "passing"));
}

/**
 * Verifies that all checks can pass at the same time: a tag may have several values only if they are ports, and the
 * tags must fit within the size limit.
 * @param own the agent's tags that don't depend on a check.
 * @throws {ConfigError} with the name of the offending tag, or the total size of the tags.
 */
export function validateTags(specs: readonly CheckSpec[], own: Tags, protocol: number): void {
  const first = new Map<string, string>();
  for (const { name, tags } of specs) {
    for (const [key, value] of tags) {
      if (own.has(key)) {
        throw new ConfigError(
          `The tag '${key}' belongs to the check '${name}', but is also in 'tags' or in the tags file. Remove it there`,
        );
      }
      const other = first.get(key) ?? value;
      if (other !== value && [other, value].some((each) => portsOf(each).length !== 1)) {
        throw new ConfigError(
          `Two checks have the tag '${key}' with different values. Use the same value, or make each value a port`,
        );
      }
      first.set(key, other);
    }
  }
  const { length } = encodeTags(new Map([...own, ...allTagsOf(specs)]), protocol & 0xff);
  if (specs.length === 0 || length <= META_BYTES_MAX) return;
  throw new ConfigError(
    `The tags take ${length} bytes including the health check tags, but the limit is ${META_BYTES_MAX}. Shorten or remove some`,
  );
}

/** True if the copy states fit in the metadata after the tags, both when all checks pass and when all fail. */
export function statesFitInMeta(specs: readonly CheckSpec[], own: Tags, protocol: number): boolean {
  return (["passing", "failing"] as const).every((state) => {
    const copies = copiesOf(specs, () => state);
    return readCopies(encodeMeta(new Map([...own, ...tagsOf(copies)]), protocol, copies)) !== undefined;
  });
}
