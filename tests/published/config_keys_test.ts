/** Our agent knows every config key of HashiCorp's current release. tests/interop compares the commands and flags. */
import { deepEqual, ok } from "../support/assert.ts";
import { AGENT_OPTIONS } from "../../lib/agent/config/agent_options.ts";
import { testPublished } from "./programs.ts";

testPublished("config keys: ours include those in HashiCorp's executable", async ({ latest }) => {
  // Go stores the tags of struct fields as text. A tag of "-" marks a field that no key sets.
  const executable = new TextDecoder("latin1").decode(await Deno.readFile(latest));
  const theirs = Array.from(executable.matchAll(/mapstructure:"(\w+)/g), ([, key]) => key);
  ok(theirs.includes("node_name") && theirs.length > 40, theirs.join());
  // The key of a nested option, such as `mdns.interface`, has a tag for each part.
  const ours = Object.values(AGENT_OPTIONS).flatMap(({ key }) => key?.split(".") ?? []);
  deepEqual(theirs.filter((key) => !ours.includes(key)), []);
});
