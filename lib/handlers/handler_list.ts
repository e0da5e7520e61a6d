/** Holds the configured handlers, with their display names. A reload replaces them. */
import type { EventHandler } from "./event_handler.ts";
import { type HandlerOutline, outlineOf } from "./edited_handlers.ts";
import { hashScript } from "./saved_records.ts";
import { nameScripts } from "./script_names.ts";

export class HandlerList {
  #all: readonly EventHandler[] = [];
  #names: ReadonlyMap<string, string> = new Map();
  #description: Readonly<Record<string, string>> | undefined;

  constructor(handlers: readonly EventHandler[]) {
    this.replace(handlers);
  }

  /** One entry for each handler in the configuration. */
  get all(): readonly EventHandler[] {
    return this.#all;
  }

  /** Maps each configured script to its display name. */
  get names(): ReadonlyMap<string, string> {
    return this.#names;
  }

  /** Maps each filter, such as `user:deploy`, to its scripts. The object stays the same until the next reload. */
  get description(): Readonly<Record<string, string>> {
    return this.#description ??= describe(this.#all);
  }

  outlines(): HandlerOutline[] {
    return this.#all.map((handler) => outlineOf(handler, hashScript(handler.script)));
  }

  replace(handlers: readonly EventHandler[]): void {
    this.#all = handlers;
    this.#names = nameScripts(handlers.map(({ script }) => script));
    this.#description = undefined;
  }
}

function describe(handlers: readonly EventHandler[]): Record<string, string> {
  const scripts = new Map<string, string[]>();
  for (const { script, filters } of handlers) {
    for (const { kind, name } of filters) {
      const key = `${kind}:${name}`;
      scripts.set(key, [...scripts.get(key) ?? [], script]);
    }
  }
  return Object.fromEntries(Array.from(scripts, ([key, texts]) => [key, texts.join(", ")]));
}
