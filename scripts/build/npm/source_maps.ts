/** Reads source maps, and shrinks them for the npm package. */
import { Buffer } from "node:buffer";
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec";

/**
 * Matches the project's own sources, relative to `dist/npm`. The paths of npm dependencies depend on the build machine.
 */
const OWN_SOURCE = /^\.\.\/\.\.\/(lib\/|\w+\.ts$)/;

/**
 * Keeps what a stack trace needs: the file and the line of the project's own code. With columns, names and the sources
 * themselves, the maps would be larger than the rest of the package.
 */
export function lineMap(text: string): string {
  const map = JSON.parse(text) as { sources: string[]; mappings: string };
  const sources = map.sources.filter((source) => OWN_SOURCE.test(source));
  const indexes = map.sources.map((source) => sources.indexOf(source));
  const toLine = ([column, source, line]: SourceMapSegment): SourceMapSegment => {
    const index = source === undefined ? -1 : indexes[source]!;
    return index < 0 ? [column] : [column, index, line!, 0];
  };
  const lines = decode(map.mappings).map((segments) =>
    segments.map(toLine).filter((segment, index, all) =>
      index === 0 || segment[1] !== all[index - 1]![1] || segment[2] !== all[index - 1]![2]
    )
  );
  return JSON.stringify({ version: 3, sources, names: [], mappings: encode(lines) });
}

/** @returns the texts of the sources in a module's inline source map. */
export function sourceTexts(module: string): string[] {
  const encoded = module.slice(module.lastIndexOf(";base64,") + ";base64,".length);
  return JSON.parse(Buffer.from(encoded, "base64").toString()).sourcesContent;
}
