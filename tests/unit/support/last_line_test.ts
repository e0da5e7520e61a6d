import { equal } from "../../support/assert.ts";
import { lastLineOf } from "../../../lib/support/last_line.ts";

function lastLine(output: string, script = "deploy.sh"): string {
  return lastLineOf(new TextEncoder().encode(output), script);
}

Deno.test("lastLineOf() returns the last line with text, in one short line without control characters", () => {
  equal(lastLine("starting\nno such host: db1\n\n"), "no such host: db1");
  equal(lastLine("\x1b[31mfailed\x1b[0m\r\n"), "[31mfailed [0m");
  equal(lastLine("x".repeat(500)), `${"x".repeat(200)}...`);
  equal(lastLine(""), "");
});

Deno.test("lastLineOf() hides the arguments of the script", () => {
  const script = "deploy.sh -v --token=s3cr3t 'other secret'";
  equal(lastLine("+ curl -H s3cr3t -v other/x", script), "+ curl -H ... -v .../x");
  equal(lastLine("wrong password hunter2", "curl -u admin:hunter2"), "wrong password ...");
});
