/** The library has all exports of the released version, with the same types. */
import { releasedSources } from "../../scripts/check/released.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual, ok } from "../support/assert.ts";
import { librarySurface } from "./library_surface.ts";
import { testReleased } from "./released.ts";

async function lostFacts(before: string, after: string, entries?: readonly string[]): Promise<string[]> {
  const kept = new Set(await librarySurface(after, entries));
  return (await librarySurface(before, entries)).filter((fact) => !kept.has(fact));
}

const BEFORE = `
export interface AOptions { port?: number }
export interface BOptions { port?: number }
export type Kind = "a" | "b";
export class A { grown(a: string): void {} strict(a: string): void {} list(): Promise<string[]> {} }
export class Gone {}`;

const AFTER = `
export interface AOptions { port?: number; host?: string }
export interface BOptions { port?: number; host: string }
export type Kind = "a" | "c";
export class A { grown(a: string, b?: number): void {} strict(a: string, b: number): void {} list(): Promise<number[]> {} }
export class New {}`;

Deno.test("released: a removed or changed export is found, and an addition is allowed", async () => {
  const folders = await Promise.all([BEFORE, AFTER].map(async (text) => {
    const folder = await Deno.makeTempDir();
    await Deno.writeTextFile(`${folder}/mod.ts`, text);
    return folder;
  }));
  try {
    const lost = await lostFacts(folders[0]!, folders[1]!, ["mod"]);
    deepEqual(lost.filter((fact) => !fact.startsWith("typeof mod.A")), [
      "mod.BOptions requires []",
      'mod.Kind: "b"',
      "mod.A.strict takes 1 arguments",
      "mod.A.list(): Promise<0>: Array<0>: string",
      "typeof mod.Gone takes 0 arguments",
    ]);
  } finally {
    for (const folder of folders) await Deno.remove(folder, { recursive: true });
  }
});

testReleased("the library has the same exports, properties, parameters and results", async () => {
  const before = await librarySurface(releasedSources());
  const after = new Set(await librarySurface(ROOT));
  ok(before.includes("mod.Member.emit(0): string"), before.join("\n"));
  deepEqual(before.filter((fact) => !after.has(fact)), []);
});
