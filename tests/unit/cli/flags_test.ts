import { deepEqual, equal, throws } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";
import { AssertionError } from "../../../lib/base/assert.ts";
import { flag, FlagError, type FlagSpec, parseFlags } from "../../../lib/cli/flags.ts";

const SPECS: readonly FlagSpec[] = [
  flag("name", "text", "=x", "A text."),
  flag("on", "bool", "", "A switch."),
  flag("max", "int", "=0", "A number."),
  flag("wait", "duration", "=1s", "A duration."),
  flag("tag", "list", " k=v", "A list."),
  { ...flag("file", "list", "=x", "One list."), target: "paths" },
  { ...flag("dir", "list", "=x", "The same list."), target: "paths" },
];

function refusal(...args: string[]): string {
  let message: string | undefined;
  throws(() => parseFlags(SPECS, args), (error: unknown) => {
    message = (error as Error).message;
    return error instanceof FlagError;
  });
  return message!;
}

Deno.test("parseFlags() takes one dash or two, and a value after = or as the next argument", () => {
  for (const args of [["-name=v"], ["--name=v"], ["-name", "v"], ["--name", "v"]]) {
    const parsed = parseFlags(SPECS, [...args, "rest"]);
    equal(parsed.text("name"), "v");
    deepEqual(parsed.rest, ["rest"]);
  }
});

Deno.test("parseFlags() reads the value of a boolean only after =", () => {
  const parsed = parseFlags(SPECS, ["-on", "false"]);
  equal(parsed.bool("on"), true);
  deepEqual(parsed.rest, ["false"]);
  equal(parseFlags(SPECS, ["--on=F"]).bool("on"), false);
});

Deno.test("parseFlags() reads any next argument as a value, even a flag or --", () => {
  const parsed = parseFlags(SPECS, ["-name", "-on", "-tag", "--", "-on"]);
  equal(parsed.text("name"), "-on");
  deepEqual(parsed.flagsAsValues, ["-on"]);
  deepEqual(parsed.list("tag"), ["--"]);
  equal(parsed.bool("on"), true);
});

Deno.test("parseFlags() takes no flag after --", () => {
  deepEqual(parseFlags(SPECS, ["--", "--", "-on"]).rest, ["--", "-on"]);
  const parsed = parseFlags(SPECS, ["a", "-on", "--", "-name=x"]);
  deepEqual([parsed.rest, parsed.bool("on"), parsed.text("name")], [["a", "-name=x"], true, undefined]);
  deepEqual(parsed.flagsInRest, []);
  deepEqual(parseFlags(SPECS, []).rest, []);
});

Deno.test("parseFlags() reads known flags after other arguments, even if they start with a Unicode dash", () => {
  for (const late of ["-name=v", "--name=v", "\u2013name=v", "\u2014name=v", "\u2212name=v"]) {
    const parsed = parseFlags(SPECS, ["a", "-unknown", late, "b"]);
    deepEqual([parsed.text("name"), parsed.rest], ["v", ["a", "-unknown", "b"]], late);
  }
  deepEqual(parseFlags(SPECS, ["a", "-name", "v", "b"]).rest, ["a", "b"]);
  equal(refusal("a", "-max=x"), 'invalid value "x" for flag -max: parse error');
});

Deno.test("parseFlags() leaves a payload that looks like a flag unparsed, and reports it", () => {
  const payload = parseFlags(SPECS, ["-max=1", "deploy", "-on"], 2);
  deepEqual([payload.rest, payload.bool("on"), payload.flagsInRest], [["deploy", "-on"], undefined, ["-on"]]);
  const explicit = parseFlags(SPECS, ["--", "deploy", "-on"], 2);
  deepEqual([explicit.rest, explicit.flagsInRest], [["deploy", "-on"], []]);
  const late = parseFlags(SPECS, ["deploy", "text", "-on"], 2);
  deepEqual([late.rest, late.bool("on"), late.flagsInRest], [["deploy", "text"], true, []]);
});

Deno.test("parseFlags() returns the last value of a repeated flag, and collects lists", () => {
  const parsed = parseFlags(SPECS, ["-name=a", "-tag=x=1", "-name=", "-tag", "y", "-on", "-on=false"]);
  equal(parsed.text("name"), "");
  equal(parsed.bool("on"), false);
  deepEqual(parsed.list("tag"), ["x=1", "y"]);
});

Deno.test("parseFlags() keeps the order of two flags that fill one list", () => {
  deepEqual(parseFlags(SPECS, ["-file=a", "-dir", "b", "-file", "c"]).list("paths"), ["a", "b", "c"]);
});

Deno.test("parseFlags() distinguishes a missing flag from an empty one", () => {
  const parsed = parseFlags(SPECS, []);
  equal(parsed.text("name"), undefined);
  equal(parsed.bool("on"), undefined);
  equal(parsed.int("max"), undefined);
  equal(parsed.durationNs("wait"), undefined);
  equal(parsed.list("tag"), undefined);
});

Deno.test("parseFlags() reads integers and durations as Go does", () => {
  const parsed = parseFlags(SPECS, ["-max", "0x_10", "-wait", "1.5h"]);
  equal(parsed.int("max"), 16);
  equal(parsed.durationNs("wait"), 5_400_000_000_000n);
});

Deno.test("parseFlags() reports errors in Go's words", () => {
  equal(refusal("-x"), "flag provided but not defined: -x");
  equal(refusal("--x=5"), "flag provided but not defined: -x");
  equal(refusal("-nmae=v"), "flag provided but not defined: -nmae. Did you mean -name?");
  equal(refusal("-name"), "flag needs an argument: -name");
  equal(refusal("---name"), "bad flag syntax: ---name");
  equal(refusal("-=x"), "bad flag syntax: -=x");
  equal(refusal("--=x"), "bad flag syntax: --=x");
  equal(refusal("-max", "five"), 'invalid value "five" for flag -max: parse error');
  equal(refusal("-max="), 'invalid value "" for flag -max: parse error');
  equal(
    refusal("-max=9223372036854775808"),
    'invalid value "9223372036854775808" for flag -max: value out of range',
  );
  equal(refusal("-wait=5"), 'invalid value "5" for flag -wait: parse error');
  equal(refusal('-wait=\t"'), 'invalid value "\\t\\"" for flag -wait: parse error');
  equal(refusal("-on=maybe"), 'invalid boolean value "maybe" for -on: parse error');
  equal(refusal("-on="), 'invalid boolean value "" for -on: parse error');
});

Deno.test("parseFlags() reports no error for -h=x, which prints the help", () => {
  equal(refusal("-h=1"), "");
  equal(refusal("--help=1"), "");
});

Deno.test("ParsedFlags rejects a getter of the wrong type", () => {
  const parsed = parseFlags(SPECS, ["-name=x"]);
  throws(() => parsed.bool("name"), AssertionError);
});

Deno.test("parseFlags() returns all arguments after the flags, for any command line", async () => {
  const argument = fc.oneof(
    fc.constantFrom("-name", "--name=v", "-on", "-on=0", "-max=3", "-tag", "-wait=1s", "--", "-", "x", ""),
    fc.string(),
  );
  await fc.assert(fc.property(fc.array(argument), (args) => {
    try {
      const { rest } = parseFlags(SPECS, args, Infinity);
      deepEqual(rest, args.slice(args.length - rest.length));
      return rest.length === 0 || !/^-./.test(rest[0]!) || args.at(-rest.length - 1) === "--";
    } catch (error) {
      return error instanceof FlagError;
    }
  }));
});

Deno.test("parseFlags() reads back any text written as -name=TEXT or -name TEXT", async () => {
  await fc.assert(fc.property(fc.string(), fc.boolean(), (text, inline) => {
    const args = inline ? [`-name=${text}`] : ["--name", text];
    return parseFlags(SPECS, args).text("name") === text;
  }));
});
