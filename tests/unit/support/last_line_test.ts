import { deepEqual, equal } from "../../support/assert.ts";
import { lastLineOf, lastLinesOf } from "../../../lib/support/last_line.ts";

function lastLine(output: string, script = "deploy.sh"): string {
  return lastLineOf(new TextEncoder().encode(output), script);
}

Deno.test("lastLineOf() returns the last line with text, in one short line without control characters", () => {
  equal(lastLine("starting\nno such host: db1\n\n"), "no such host: db1");
  equal(lastLine("\x1b[31mfailed\x1b[0m\r\n"), "failed");
  equal(lastLine("\x1b[1;31mno room\n\x1b[0m"), "no room");
  equal(lastLine("SERF_RPC_AUTH=serf-token-09af"), "SERF_RPC_AUTH=...");
  equal(lastLine("\x1b]0;title\x07no \x1b]8;;http://a\x1b\\room\x1b(B\x1b[m\n\x1b[?25h\x1b[2K\r"), "no room");
  equal(lastLine("x".repeat(500)), `${"x".repeat(200)}...`);
  equal(lastLine(""), "");
});

Deno.test("lastLineOf() hides the arguments of the script", () => {
  const script = "deploy.sh -v --token=s3cr3t 'other secret'";
  equal(lastLine("+ curl -H s3cr3t -v other/x", script), "+ curl -H ... -v .../x");
  equal(lastLine("wrong password hunter2", "curl -u admin:hunter2"), "wrong password ...");
});

Deno.test("lastLinesOf() keeps the indentation of a traceback, and lastLineOf() drops it", () => {
  const output = new TextEncoder().encode("Traceback:\n  File a  \n \n\tat\tb\n");
  deepEqual(lastLinesOf(output, "", 10), ["Traceback:", "  File a", "    at b"]);
  equal(lastLineOf(output, ""), "at b");
});
