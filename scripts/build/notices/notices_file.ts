/** The third-party notices that go into archives and packages: a part in Git, and a part that a release collects. */
import { existsSync } from "node:fs";
import { BuildError } from "../executable/run.ts";

export const NOTICES = "packaging/THIRD_PARTY_LICENSES";
/** The license texts of the Deno runtime's components. Exists only after `deno task notices`. */
export const RUNTIME_NOTICES = `${NOTICES}.runtime`;

const NO_LINKED_TEXTS = "INCOMPLETE: this file lacks the license texts that THIRD_PARTY_LICENSES links to.";
const NO_TEXTS = `
INCOMPLETE: this build lacks the linked license texts, and the notices of the
runtime's Rust crates. Run "deno task notices" before you build for others.
`;

export interface RuntimeNotices {
  /** The version of the runtime in the executable. */
  readonly denoVersion: string;
  /** Undefined if the links were skipped. */
  readonly linkedTexts: string | undefined;
  readonly crateTexts: string;
}

function titleFor(denoVersion: string): string {
  return `\nLicense texts for the Deno ${denoVersion} runtime\n`;
}

/** @returns the contents of {@linkcode RUNTIME_NOTICES}. */
export function formatRuntimeNotices({ denoVersion, linkedTexts, crateTexts }: RuntimeNotices): string {
  return titleFor(denoVersion) + (linkedTexts ?? `\n${NO_LINKED_TEXTS}\n`) + crateTexts;
}

/** Formats a text under a ruler and a heading. */
export function section(heading: string, text: string): string {
  return `\n${"=".repeat(78)}\n${heading}\n\n${text.trimEnd()}\n`;
}

/** Reads both parts. If the runtime's part is missing, the text says so instead. */
export function readNotices(root: string): string {
  return Deno.readTextFileSync(`${root}/${NOTICES}`) + (readRuntimeNotices(root) ?? NO_TEXTS);
}

/** @returns why the notices are not fit for a release with this runtime, or undefined if they are. */
export function findNoticesGap(root: string, denoVersion: string): string | undefined {
  const text = readRuntimeNotices(root);
  const advice = "Run 'deno task notices'";
  if (text === undefined) return `the license notices are incomplete without ${RUNTIME_NOTICES}. ${advice}`;
  if (!text.startsWith(titleFor(denoVersion))) {
    return `${RUNTIME_NOTICES} was not collected for Deno ${denoVersion}. ${advice} with that version`;
  }
  if (text.includes(NO_LINKED_TEXTS)) {
    return `${RUNTIME_NOTICES} lacks the linked license texts. ${advice} without --no-links`;
  }
  return undefined;
}

/** @throws {BuildError} unless the notices are complete for the running version of Deno. */
export function requireNotices(root: string): void {
  const gap = findNoticesGap(root, Deno.version.deno);
  if (gap !== undefined) throw new BuildError(gap);
}

function readRuntimeNotices(root: string): string | undefined {
  const path = `${root}/${RUNTIME_NOTICES}`;
  return existsSync(path) ? Deno.readTextFileSync(path) : undefined;
}
