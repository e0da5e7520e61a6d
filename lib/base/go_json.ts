/** A JSON decoder that produces the same error messages as Go's. */
import { goQuote } from "./go_text.ts";

/** Invalid JSON. The message is the same as in Go. */
export class GoJsonError extends Error {
  override readonly name = "GoJsonError";
  /** @param offset the position of a syntax error, in UTF-16 units; undefined for other errors. */
  constructor(message: string, readonly offset?: number) {
    super(message);
  }
}

/** The maximum depth of nested values, as in Go. */
const DEPTH_MAX = 10_000;

/**
 * Reads the first JSON value and ignores the text after it. HashiCorp's agents read configuration files in this way.
 * @throws {GoJsonError} `EOF` for an empty text, `unexpected EOF` for an incomplete value, `invalid character ...`.
 */
export function decodeFirstValue(text: string): unknown {
  const scanner = new Scanner(text);
  if (scanner.atEnd()) throw new GoJsonError("EOF");
  const value = parsed(text, scanner, "unexpected EOF");
  if (scanner.hugeNumber !== undefined) {
    throw new GoJsonError(
      `json: cannot unmarshal number ${scanner.hugeNumber} into Go value of type float64`,
    );
  }
  return value;
}

/**
 * Reads a text that is exactly one JSON value.
 * @throws {GoJsonError} `unexpected end of JSON input`, `invalid character 'x' after top-level value`, ...
 */
export function decodeWholeText(text: string): unknown {
  const scanner = new Scanner(text);
  const value = parsed(text, scanner, "unexpected end of JSON input");
  scanner.expectEnd();
  return value;
}

export type JsonObject = Readonly<Record<string, unknown>>;

/** True for a JSON object; false for an array and null. */
export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Returns the type name of a value for Go's error `cannot unmarshal ...`: `object`, `array`, `string`, `number` or
 * `bool`.
 */
function jsonKind(value: unknown): string {
  if (Array.isArray(value)) return "array";
  return typeof value === "boolean" ? "bool" : typeof value;
}

/**
 * Throws Go's error for a value of the wrong type: `json: cannot unmarshal number into Go value of type string`.
 * @param ending is appended to Go's text.
 */
export function failUnmarshal(value: unknown, goType: string, ending = ""): never {
  throw new GoJsonError(`json: cannot unmarshal ${jsonKind(value)} into Go value of type ${goType}${ending}`);
}

function parsed(text: string, scanner: Scanner, cutOff: string): unknown {
  try {
    const [start, end] = scanner.scanValue();
    return JSON.parse(text.slice(start, end));
  } catch (error) {
    if (error instanceof CutOff) throw new GoJsonError(cutOff, text.length);
    throw error;
  }
}

/** Matches a number, or the start of an invalid one up to the first wrong character. */
const NUMBER = /-?(?:(?:0|[1-9]\d*)(?:\.\d*)?(?:(?<=\d)[eE][+-]?\d*)?)?/y;

/** Thrown if the text ends inside a JSON value. */
class CutOff extends Error {}

/** Checks the syntax of a JSON text, and finds the end of its first value. */
class Scanner {
  readonly #text: string;
  #at = 0;
  /** The first number that is too large for a float64. */
  hugeNumber: string | undefined = undefined;

  constructor(text: string) {
    this.#text = text;
  }

  /** Skips white space. @returns true if the text has ended. */
  atEnd(): boolean {
    while (" \t\r\n".includes(this.#text[this.#at] ?? "x")) this.#at++;
    return this.#at >= this.#text.length;
  }

  expectEnd(): void {
    if (!this.atEnd()) this.#fail("after top-level value");
  }

  /** Checks the syntax of one JSON value. @returns the offsets of its start and end. */
  scanValue(): [start: number, end: number] {
    this.atEnd();
    const start = this.#at;
    const open: string[] = []; // At most DEPTH_MAX entries.
    this.#valueStart(open);
    while (open.length > 0) this.#afterValue(open);
    return [start, this.#at];
  }

  /**
   * Reads the start of a value, up to the end of the first scalar, empty array or empty object. Keys do not count as
   * scalars. For example, in `[{"a": 1}, 2]` it reads `[{"a": 1`. For each array or object that is still open, adds the
   * closing bracket to `open`.
   */
  #valueStart(open: string[]): void {
    for (;;) {
      const char = this.#peek();
      if (char !== "{" && char !== "[") return this.#scalar(char);
      if (open.length === DEPTH_MAX) this.#fail("exceeded max depth");
      this.#at++;
      const closing = char === "{" ? "}" : "]";
      if (this.#peek() === closing) {
        this.#at++;
        return;
      }
      open.push(closing);
      if (closing === "}") this.#key();
    }
  }

  /**
   * Reads the text after an item of an object or array: the closing bracket, or a comma and the start of the next item.
   */
  #afterValue(open: string[]): void {
    const closing = open.at(-1)!;
    const char = this.#peek();
    if (char === closing) {
      this.#at++;
      open.pop();
      return;
    }
    if (char !== ",") this.#fail(closing === "}" ? "after object key:value pair" : "after array element");
    this.#at++;
    if (closing === "}") this.#key();
    this.#valueStart(open);
  }

  #key(): void {
    if (this.#peek() !== '"') this.#fail("looking for beginning of object key string");
    this.#string();
    if (this.#peek() !== ":") this.#fail("after object key");
    this.#at++;
  }

  #scalar(char: string): void {
    if (char === '"') return this.#string();
    if (char === "t") return this.#literal("true");
    if (char === "f") return this.#literal("false");
    if (char === "n") return this.#literal("null");
    if (char === "-" || isDigit(char)) return this.#number();
    this.#fail("looking for beginning of value");
  }

  #literal(word: string): void {
    for (let i = 0; i < word.length; i++) {
      if (this.#here() !== word[i]) this.#fail(`in literal ${word} (expecting ${quoteChar(word[i]!)})`);
      this.#at++;
    }
  }

  #number(): void {
    NUMBER.lastIndex = this.#at;
    const literal = NUMBER.exec(this.#text)![0];
    this.#at += literal.length;
    if (literal === "-") this.#fail("in numeric literal");
    if (literal.endsWith(".")) this.#fail("after decimal point in numeric literal");
    if (!isDigit(literal.at(-1)!)) this.#fail("in exponent of numeric literal");
    if (!Number.isFinite(Number(literal))) this.hugeNumber ??= literal;
  }

  #string(): void {
    this.#at++;
    for (;;) {
      const char = this.#here();
      if (char < " ") this.#fail("in string literal");
      this.#at++;
      if (char === '"') return;
      if (char === "\\") this.#escape();
    }
  }

  #escape(): void {
    const char = this.#here();
    if (!'"\\/bfnrtu'.includes(char)) this.#fail("in string escape code");
    this.#at++;
    if (char !== "u") return;
    for (let i = 0; i < 4; i++) {
      if (!/[0-9a-fA-F]/.test(this.#here())) this.#fail("in \\u hexadecimal character escape");
      this.#at++;
    }
  }

  /** Skips white space. @returns the next character, which is not consumed. */
  #peek(): string {
    this.atEnd();
    return this.#here();
  }

  #here(): string {
    const char = this.#text[this.#at];
    if (char === undefined) throw new CutOff();
    return char;
  }

  #fail(where: string): never {
    const char = this.#here() && String.fromCodePoint(this.#text.codePointAt(this.#at)!);
    throw new GoJsonError(`invalid character ${quoteChar(char)} ${where}`, this.#at);
  }
}

function isDigit(char: string): boolean {
  return char >= "0" && char <= "9";
}

/**
 * Quotes a character as in Go's JSON errors. For a non-ASCII character, Go prints only the first UTF-8 byte, as
 * Latin-1.
 */
function quoteChar(char: string): string {
  if (char === "'") return "'\\''";
  if (char === '"') return "'\"'";
  const byte = new TextEncoder().encode(char)[0]!;
  return `'${goQuote(String.fromCharCode(byte)).slice(1, -1)}'`;
}
