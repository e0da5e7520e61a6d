/** Finds the line number of every key and list item in a config file, and detects duplicate keys. */

/** Matches one token: a newline, string, punctuation mark, number, true, false or null. */
const TOKEN = /\n|"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

/** Matches the text of an empty value. */
const EMPTY = /^(?:""|null|\[\s*\]|\{\s*\})$/;

/**
 * The path of an object or list is truncated to this length, which no valid option reaches. Every item repeats that
 * path, so long keys or deep nesting would otherwise take quadratic memory.
 */
const CONTAINER_NAME_MAX = 64;

/** An object or list whose closing bracket has not been reached yet. */
interface Container {
  readonly name: string;
  readonly isList: boolean;
  /** The index of the next list item. */
  index: number;
  /** True if the next string is a key, not a value. */
  expectsKey: boolean;
  /** The keys of this object, with their lines and values. */
  readonly keys: Map<string, KeyPlace>;
  /** The location of this container's key in the parent object. */
  readonly place: KeyPlace | undefined;
  readonly start: number;
}

interface KeyPlace {
  readonly line: number;
  /** The value's source text. */
  value?: string;
}

/** A key that appears again later in the same object. The agent uses only the last value. */
export interface RepeatedKey {
  /** The key's path, such as `tags.zone`. */
  readonly key: string;
  readonly line: number;
  /** The line where the key next appears. */
  readonly laterLine: number;
  /** True if the duplicate is harmless, because both values are the same or the first one is empty. */
  readonly isSame: boolean;
}

/** Maps each key and each list item of a configuration file to its line. */
export class KeyLines {
  // Line numbers, keyed by the path of a key or list item. Each path is stored twice: as written, and in lowercase.
  readonly #lines = new Map<string, number>();
  // The duplicate keys. The list is bounded by the number of keys in the file.
  readonly #repetitions: [name: string, earlier: KeyPlace, later: KeyPlace][] = [];
  /** The keys of the outermost object. */
  #outer: ReadonlyMap<string, KeyPlace> = new Map();
  /** The offset of the text after the first JSON value. */
  readonly end: number = 0;

  /** @param json must start with a valid JSON value. */
  constructor(json: string) {
    const open: Container[] = [];
    let line = 1;
    let name = "";
    let place: KeyPlace | undefined;
    for (const { 0: token, index } of json.matchAll(TOKEN)) {
      this.end = index + token.length;
      const container = open.at(-1);
      if (token === "\n") line++;
      else if (token === "}" || token === "]") {
        open.pop();
        if (container?.place !== undefined) container.place.value = json.slice(container.start, this.end);
      } else if (container?.expectsKey === true) {
        const key = JSON.parse(token) as string;
        const earlier = container.keys.get(key);
        name = `${container.name}.${key}`;
        place = { line };
        this.#add(name, line);
        if (earlier !== undefined) this.#repetitions.push([name, earlier, place]);
        container.keys.set(key, place);
        container.expectsKey = false;
      } else if (token === ",") {
        if (container === undefined) break;
        container.index++;
        container.expectsKey = !container.isList;
      } else if (token !== ":") {
        if (container?.isList === true) {
          name = `${container.name}.${container.index}`;
          this.#add(name, line);
        }
        if (token === "{" || token === "[") {
          const keys = new Map<string, KeyPlace>();
          if (container === undefined) this.#outer = keys;
          open.push({
            name: name.slice(0, CONTAINER_NAME_MAX),
            isList: token === "[",
            index: 0,
            expectsKey: token === "{",
            keys,
            place,
            start: index,
          });
        } else if (place !== undefined) place.value = token;
        place = undefined;
      }
      if (open.length === 0 && token !== "\n") break;
    }
  }

  /**
   * Returns a key's 1-based line number, or undefined if the key is not in the file.
   * @param key a case-insensitive path, such as `log_level`, `mdns.interface`, `tags[zone]` or `event_handlers[0]`.
   */
  of(key: string): number | undefined {
    const name = `.${key.replace(/\[([^]*)\]$/, ".$1")}`;
    return this.#lines.get(name) ?? this.#lines.get(name.toLowerCase());
  }

  /** Keys that appear more than once in the same object. */
  get repeated(): RepeatedKey[] {
    return this.#repetitions.map(([name, earlier, later]) => ({
      key: name.slice(1),
      line: earlier.line,
      laterLine: later.line,
      isSame: earlier.value === later.value || EMPTY.test(earlier.value ?? ""),
    }));
  }

  /** Top-level keys with an empty value: `""`, `null`, `[]` or `{}`. */
  get empty(): { readonly key: string; readonly line: number }[] {
    return [...this.#outer]
      .filter(([, { value }]) => EMPTY.test(value ?? ""))
      .map(([key, { line }]) => ({ key, line }));
  }

  /** Top-level keys with a numeric value. */
  get numbers(): { readonly key: string; readonly line: number; readonly value: number }[] {
    return [...this.#outer]
      .filter(([, { value }]) => /^-?\d/.test(value ?? ""))
      .map(([key, { line, value }]) => ({ key, line, value: Number(value) }));
  }

  #add(name: string, line: number): void {
    this.#lines.set(name, line);
    const lower = name.toLowerCase();
    if (!this.#lines.has(lower)) this.#lines.set(lower, line);
  }
}
