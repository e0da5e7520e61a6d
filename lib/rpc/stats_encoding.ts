/** Encodes the reply to the `stats` RPC command. Each encoded section is cached until that section changes. */
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import { map, text } from "../wire/record.ts";

/** A group of statistics, keyed by name. */
type Section = Readonly<Record<string, string>>;
const SECTION = map(text);

interface KeptSection {
  source: Section;
  bytes: Uint8Array;
}

/** Encodes the agent's statistics and caches the results. The server uses one encoder for all clients. */
export class StatsEncoder {
  /** The cache of encoded sections, with at most one entry per section. */
  readonly #kept = new Map<string, KeptSection>();
  readonly #scratch = new MsgpackWriter(512, "new");

  /**
   * Appends the encoded statistics.
   * @param stats the sections, keyed by name. Sections are cached by object identity, so never modify one in place.
   */
  encode(writer: MsgpackWriter, stats: Readonly<Record<string, Section>>): void {
    writer.mapHeader(Object.keys(stats).length);
    for (const name in stats) writer.raw(this.#encoded(name, stats[name]!));
  }

  #encoded(name: string, section: Section): Uint8Array {
    const kept = this.#kept.get(name);
    if (kept !== undefined && kept.source === section) return kept.bytes;
    SECTION.write(this.#scratch.reset().string(name), new Map(Object.entries(section)));
    const bytes = this.#scratch.copy();
    this.#kept.set(name, { source: section, bytes });
    return bytes;
  }
}
