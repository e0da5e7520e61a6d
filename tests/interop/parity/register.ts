import { testBoth } from "../../lab/binaries.ts";
import { HASHICORP, type Programs } from "./differences.ts";

/** Registers a test that compares our program with HashiCorp's. */
export function testParity(name: string, compare: (programs: Programs) => Promise<void>): void {
  testBoth(name, (ours, theirs) => compare({ ours, theirs, differences: HASHICORP }));
}
