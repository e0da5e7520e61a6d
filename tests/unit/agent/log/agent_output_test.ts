import { deepEqual, equal, match } from "../../../support/assert.ts";
import { AgentOutput } from "../../../../lib/agent/log/agent_output.ts";
import { LogLevel } from "../../../../lib/base/ports.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

function output(isJournal: boolean) {
  const printed: string[] = [];
  const ui = { ...new FakePlatform().ui, isJournal, out: (text: string) => void printed.push(text) };
  return { printed, output: new AgentOutput(ui, { wallMs: () => 0 }) };
}

Deno.test("AgentOutput: a terminal gets times, and the journal gets priorities instead", () => {
  const terminal = output(false).output;
  const journal = output(true).output;
  match(
    terminal.logLine(0, LogLevel.warn, "agent: x"),
    /^ {4}\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d \[WARN\] agent: x\n$/,
  );
  equal(journal.logLine(0, LogLevel.warn, "agent: x"), "<4>[WARN] agent: x\n");
  equal(journal.logLine(0, LogLevel.debug, "output: a\n\tb\n"), "<7>[DEBUG] output: a\n<7>\tb\n");
  equal(journal.logLine(0, LogLevel.error, "x"), "<3>[ERR] x\n");
});

Deno.test("AgentOutput: messages have priorities in the journal", () => {
  const terminal = output(false);
  const journal = output(true);
  for (const { output } of [terminal, journal]) {
    output.say("Reloading configuration...");
    output.say("Invalid a\nb", LogLevel.error);
    output.show("banner\n");
  }
  deepEqual(terminal.printed, ["==> Reloading configuration...\n", "==> Invalid a\nb\n", "banner\n"]);
  deepEqual(journal.printed, ["<6>==> Reloading configuration...\n", "<3>==> Invalid a\n<3>b\n", "banner\n"]);
});

Deno.test("AgentOutput: with log_format json, each line is an object", () => {
  const { printed, output: json } = output(false);
  json.format = "json";
  json.say("Caught signal: hangup");
  json.show("banner\n");
  printed.push(json.logLine(1_000, LogLevel.error, 'agent: "a"\n\tb\n'));
  deepEqual(printed, [
    '{"time":"1970-01-01T00:00:00.000Z","level":"info","message":"Caught signal: hangup"}\n',
    '{"time":"1970-01-01T00:00:01.000Z","level":"error","message":"agent: \\"a\\"\\n\\tb"}\n',
  ]);
});
