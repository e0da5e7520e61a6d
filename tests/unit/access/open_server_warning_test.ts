import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { warnIfOpen } from "../../../lib/access/open_server_warning.ts";
import { deepEqual } from "../../support/assert.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";

Deno.test("the warning about a server without a token says what other hosts can do: with token_dir, only read", () => {
  const withTokenDir = AccessTokens.of("");
  withTokenDir.issue([{ name: "admin.token", role: "admin", token: "issued" }]);
  const logger = new RecordingLogger();
  for (const tokens of [AccessTokens.of(""), withTokenDir, AccessTokens.of("secret")]) {
    for (const host of ["127.0.0.1", "0.0.0.0"]) warnIfOpen(logger, tokens, host, "server", "send events");
  }
  deepEqual(logger.lines, [
    "WARN agent: The server requires no token: any host that can reach it can send events. Set rpc_auth",
    "WARN agent: The server requires no token: any host that can reach it can read cluster state. Set rpc_auth",
  ]);
});
