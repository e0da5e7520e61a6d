/**
 * Schemas for JSON values. The TypeScript type, input validation and OpenAPI document are all derived from a single
 * definition:
 *
 * ```ts
 * const ACCUSER = objectOf({ name: TEXT, atMs: NUMBER });
 * type Accuser = Of<typeof ACCUSER>; // { readonly name: string; readonly atMs: number }
 * ```
 */

/** The key of a phantom field that exists only at compile time. It carries the type of the schema's values. */
declare const VALUE: unique symbol;

/** The part of JSON Schema that the program uses. `T` is the type of the values. https://json-schema.org/draft/2020-12 */
export interface Schema<T = unknown> {
  readonly [VALUE]?: T;
  readonly type: "string" | "boolean" | "number" | "array" | "object";
  readonly description?: string;
  readonly enum?: readonly string[];
  /** Only for numbers. */
  readonly minimum?: number;
  readonly maximum?: number;
  /** Only for arrays. */
  readonly items?: Schema;
  /** Only for objects with known fields. */
  readonly properties?: Properties;
  readonly required?: readonly string[];
  /** The schema of all fields that are not in `properties`; false if no other fields are allowed. */
  readonly additionalProperties?: Schema | false;
  /** Not part of JSON Schema. See {@linkcode storedAs}. */
  readonly storedName?: string;
}

type Properties = Readonly<Record<string, Schema>>;

/** The type of the values of a schema. */
export type Of<S> = S extends Schema<infer T> ? T : never;

type ObjectOf<P extends Properties, Optional extends keyof P> =
  & { readonly [Key in Exclude<keyof P, Optional>]: Of<P[Key]> }
  & { readonly [Key in Optional]?: Of<P[Key]> };

export const TEXT: Schema<string> = { type: "string" };
export const FLAG: Schema<boolean> = { type: "boolean" };
export const NUMBER: Schema<number> = { type: "number" };

/** Adds a description to a schema. @param description one sentence. */
export function described<T>(schema: Schema<T>, description: string): Schema<T> {
  return { ...schema, description };
}

/**
 * Gives a field a different name in messages and files than in the code, so that the code can rename it.
 * {@linkcode repair} and {@linkcode readStored} translate it, and {@linkcode toStored} translates it back.
 */
export function storedAs<T>(storedName: string, schema: Schema<T>): Schema<T> {
  return { ...schema, storedName };
}

/** @param values the last one is the default of {@linkcode repair}. */
export function oneOf<const T extends string>(...values: readonly T[]): Schema<T> {
  return { type: "string", enum: values };
}

export function listOf<T>(items: Schema<T>): Schema<readonly T[]> {
  return { type: "array", items };
}

export function mapOf<T>(values: Schema<T>): Schema<Readonly<Record<string, T>>> {
  return { type: "object", additionalProperties: values };
}

/** @param optional the names of the fields that can be missing. */
export function objectOf<P extends Properties, Optional extends keyof P & string = never>(
  properties: P,
  optional: readonly Optional[] = [],
): Schema<ObjectOf<P, Optional>> {
  const required = Object.keys(properties).filter((key) => !(optional as readonly string[]).includes(key));
  return { type: "object", properties, required, additionalProperties: false };
}

/** The maximum number of entries in a repaired list or object, and a maximum text length that won't flood a terminal. */
const REPAIR_LIMITS = { entries: 128, textLength: 2_000 };

/**
 * Repairs a value from another version of the program, or from an attacker. Missing fields, values of a wrong type and
 * infinite numbers get a default: 0, false, or empty. Unknown fields are left out, and long texts are cut. Does not
 * check {@linkcode Schema.enum}. Never throws.
 * @param value any JSON. `{}` for an object of defaults.
 */
export function repair<T>(schema: Schema<T>, value: unknown, limits?: typeof REPAIR_LIMITS): T;
export function repair(schema: Schema, value: unknown, limits = REPAIR_LIMITS): unknown {
  const { type, items, properties, required, additionalProperties } = schema;
  if (type === "array") {
    return Array.isArray(value)
      ? value.slice(0, limits.entries).map((item) => repair(items!, item, limits))
      : [];
  }
  if (type !== "object") {
    const none = type === "number" ? 0 : type === "boolean" ? false : schema.enum?.at(-1) ?? "";
    if (typeof value === "string" && type === "string") return value.slice(0, limits.textLength);
    // `JSON.parse()` reads 1e999 as Infinity.
    return typeof value === typeof none && value !== Infinity && value !== -Infinity ? value : none;
  }
  const source = typeof value === "object" && value !== null ? value as Record<string, unknown> : {};
  if (properties === undefined) {
    const keys = Object.keys(source).filter(({ length }) => length <= limits.textLength);
    const values = additionalProperties as Schema;
    return Object.fromEntries(
      keys.slice(0, limits.entries).map((key) => [key, repair(values, source[key], limits)]),
    );
  }
  const fields: Record<string, unknown> = {};
  for (const key in properties) {
    const { storedName = key } = properties[key]!;
    if (Object.hasOwn(source, storedName) || required!.includes(key)) {
      fields[key] = repair(properties[key]!, source[storedName], limits);
    }
  }
  return fields;
}

/** Converts a value to its form in messages and files: only the schema's fields, under their stored names. */
export function toStored<T>(schema: Schema<T>, value: NoInfer<T> | undefined): unknown;
export function toStored({ items, properties }: Schema, value: unknown): unknown {
  if (items !== undefined && Array.isArray(value)) return value.map((item) => toStored(items, item));
  if (properties === undefined || typeof value !== "object" || value === null) return value;
  const stored: Record<string, unknown> = {};
  for (const key in properties) {
    const { storedName = key } = properties[key]!;
    const field = (value as Record<string, unknown>)[key];
    if (field !== undefined) stored[storedName] = toStored(properties[key]!, field);
  }
  return stored;
}

/**
 * Reads a value that an earlier or a later release has stored. Missing fields get a default as in {@linkcode repair}, and
 * unknown fields are left out. Nothing is cut.
 * @returns undefined if the value or one of its known fields has a wrong type, which only damage can cause.
 */
export function readStored<T>(schema: Schema<T>, value: unknown): T | undefined {
  return hasTypes(schema, value)
    ? repair(schema, value, { entries: Infinity, textLength: Infinity })
    : undefined;
}

function hasTypes({ type, items, properties, additionalProperties }: Schema, value: unknown): boolean {
  if (Array.isArray(value)) return type === "array" && value.every((item) => hasTypes(items!, item));
  if (typeof value !== "object") return type === typeof value as string;
  if (type !== "object" || value === null) return false;
  const fields = value as Record<string, unknown>;
  if (properties === undefined) {
    return Object.values(fields).every((field) => hasTypes(additionalProperties as Schema, field));
  }
  return Object.entries(properties).every(([key, schema]) => {
    const { storedName = key } = schema;
    return !Object.hasOwn(fields, storedName) || hasTypes(schema, fields[storedName]);
  });
}

/**
 * Checks a value from a client against a schema. Does not check {@linkcode Schema.enum}.
 * @param path the name of the value in the returned sentence.
 * @returns what is wrong, as a sentence; undefined for a valid value.
 */
export function faultOf(schema: Schema, value: unknown, path: string): string | undefined {
  const type = Array.isArray(value) ? "array" : value === null ? "null" : typeof value;
  if (type !== schema.type) return `${path} must be of type ${schema.type}.`;
  if (type === "number") {
    const { minimum = -Infinity, maximum = Infinity } = schema;
    const isWithin = (value as number) >= minimum && (value as number) <= maximum;
    return isWithin ? undefined : `${path} must be between ${minimum} and ${maximum}.`;
  }
  if (type === "array") {
    return firstFault(value as unknown[], (item) => faultOf(schema.items!, item, `${path}[]`));
  }
  if (type !== "object") return undefined;
  const fields = value as Record<string, unknown>;
  const missing = schema.required?.find((key) => !Object.hasOwn(fields, key));
  if (missing !== undefined) return `${path} is missing the field '${missing}'.`;
  return firstFault(Object.entries(fields), ([key, field]) => {
    const properties = schema.properties ?? {};
    const fieldSchema = Object.hasOwn(properties, key) ? properties[key] : schema.additionalProperties;
    if (!fieldSchema) return `${path} has an unknown field '${key.slice(0, 64)}'.`;
    return faultOf(fieldSchema, field, `'${key.slice(0, 64)}'`);
  });
}

function firstFault<T>(items: readonly T[], check: (item: T) => string | undefined): string | undefined {
  for (const item of items) {
    const fault = check(item);
    if (fault !== undefined) return fault;
  }
  return undefined;
}
