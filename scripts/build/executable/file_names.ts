/** The names of the files in the executable. */

/** The script names, without the `.js` extension. Each has an entry point in `entries`. */
export type ScriptName = "brief" | "client" | "engine" | "logs_step";

/** The executable's entry point, which runs one of the scripts. */
export const ENTRY = "serf.js";

/** The module that runs the engine. */
export const ENGINE_START = "start_engine.js";

/** The engine's text and code cache. They are compressed, because the runtime reads all files into memory at each start. */
export const ENGINE_TEXT = "engine.js.deflated";
export const ENGINE_CACHE = "engine.cache.deflated";

/** The files that {@linkcode ENTRY} can load. */
export const SCRIPT_FILES: readonly string[] = [
  "brief.js",
  "client.js",
  "logs_step.js",
  ENGINE_START,
  ENGINE_TEXT,
  ENGINE_CACHE,
];
