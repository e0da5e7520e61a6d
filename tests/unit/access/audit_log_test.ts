import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { AuditLog, refusalText } from "../../../lib/access/audit_log.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";

Deno.test("the audit log names a client's token, or only the address if the client has no token", () => {
  const logger = new RecordingLogger();
  const audit = new AuditLog(new SimClock(), logger);
  const tokens = AccessTokens.of("");
  tokens.issue([{ name: "admin.token", role: "admin", token: "issued" }]);
  audit.onCommand("leave", AccessTokens.of("secret").find("secret")!, "127.0.0.1:5000");
  audit.onRefused("leave", "admin", tokens.initial!, "127.0.0.1:5001");
  deepEqual(logger.lines, [
    "INFO agent.audit: leave by 'rpc_auth' at 127.0.0.1:5000",
    "WARN agent.audit: Refused 127.0.0.1:5001: leave needs a token with the role admin",
  ]);
});

// Released commands recognize a refused guest by "needs a token with the role ROLE. Use sudo".
Deno.test("a refusal suggests sudo or the serf group only if that would give the client the role", () => {
  const cases = [
    ["", "guest", "admin", "Use sudo"],
    ["", "guest", "write", "Use sudo, or run 'sudo usermod -aG serf USER' and log in again"],
    ["write/token", "write", "admin", "The role of 'write/token' is write. Use sudo"],
    ["ci", "write", "admin", "The role of 'ci' is write"],
  ] as const;
  for (const [name, role, needed, advice] of cases) {
    equal(
      refusalText("COMMAND", needed, { name, role, token: "" }),
      `Permission denied: COMMAND needs a token with the role ${needed}. ${advice}`,
    );
  }
});
