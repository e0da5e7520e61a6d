/** Derives the state of each service copy (one instance of a service) from the agent's health check results. */
import { META_BYTES_MAX } from "../memberlist/state/node_state.ts";
import { type CopyState, DEFAULT_WEIGHT, portsOf, type ServiceCopy, tagsOf } from "../base/service_copy.ts";
import { encodeMeta, encodeTags, readCopies } from "../serf/members/tags.ts";
import { ConfigError } from "../support/config_error.ts";
import type { CheckSpec, Tags } from "./check_spec.ts";

/** If several checks have the tag of a copy, the first of their states in this list counts. DNS can fall back on a failing copy. */
const PRECEDENCE: readonly CopyState[] = ["drained", "standby", "unknown", "failing", "passing"];

/** @param stateOf what one check says about one of its tags. */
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

/** The tags that the checks give if all pass. */
export function allTagsOf(specs: readonly CheckSpec[]): Tags {
  return tagsOf(copiesOf(specs, () => "passing"));
}

/**
 * Makes sure that all checks can pass at the same time: the values of one tag are ports, and all tags fit.
 * @param own the tags of the agent that depend on no check.
 * @throws {ConfigError} that names the tag, or says how long the tags are.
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

/** False if the states of the copies do not fit behind the tags, while all checks pass or while all fail. */
export function statesFitInMeta(specs: readonly CheckSpec[], own: Tags, protocol: number): boolean {
  return (["passing", "failing"] as const).every((state) => {
    const copies = copiesOf(specs, () => state);
    return readCopies(encodeMeta(new Map([...own, ...tagsOf(copies)]), protocol, copies)) !== undefined;
  });
}
