/** Registers the comparisons with HashiCorp's program, and allows the differences that only some of its versions have. */
import { testBoth, theirsIsAtLeast } from "../../lab/binaries.ts";
import { BIN_AS_TEXT, type Difference, type Differences, HASHICORP, type Programs } from "./differences.ts";

/** Sorted output has two spaces between words. */
const LOWERCASE: readonly Difference[] = [
  "Could not set up network transport",
  "Empty primary key not allowed",
  "Failed to get final advertise address",
  "Failed to join",
  "Failed to parse advertise address",
  "Failed to resolve",
  "Failed to start TCP listener",
  "Failed to start UDP listener",
  "Removing the primary key is not allowed",
  "Requested key is not in the keyring",
].map((text) => [
  "Since 0.10.3, the errors of memberlist start with a lowercase letter.",
  new RegExp(`${text[0]!.toLowerCase()}(?=${text.slice(1).replaceAll(" ", " +")})`, "g"),
  text[0]!,
]);

/** Since 0.10.2, HashiCorp's agent distinguishes an empty payload from none, and refuses these pings. */
const EMPTY_PINGS = ["query of a ping with an empty payload", "query -timeout=500ms _serf_ping "];

/** Only 0.10.1 has these differences, because its pinned dependencies are older than Debian's for 0.9.4. */
const OLD_LIBRARIES = {
  commands: [["It measures the width of a column in bytes.", /(?<=<&) {6}(?=127\.)/g, "  "] as Difference],
  // It closes the connection, as our agent does.
  omitted: ["tags with a list"],
};

function differencesToTheirVersion(): Differences {
  const reworded = theirsIsAtLeast("0.10.3") ? LOWERCASE : [];
  const hasNewCodec = theirsIsAtLeast("0.10.2");
  const old = theirsIsAtLeast("0.10.1") && !hasNewCodec ? OLD_LIBRARIES : undefined;
  return {
    commands: [...reworded, ...old?.commands ?? [], ...HASHICORP.commands],
    starts: [...reworded, ...HASHICORP.starts],
    records: [...reworded, ...HASHICORP.records],
    conversations: { ...HASHICORP.conversations, ...hasNewCodec ? {} : BIN_AS_TEXT },
    omitted: hasNewCodec ? EMPTY_PINGS : old?.omitted ?? [],
  };
}

/** Registers a test that compares our program with HashiCorp's. */
export function testParity(name: string, compare: (programs: Programs) => Promise<void>): void {
  testBoth(name, (ours, theirs) => compare({ ours, theirs, differences: differencesToTheirVersion() }));
}
