import { deepEqual, equal } from "../../support/assert.ts";
import { type Role, roleAllows, roleFor } from "../../../lib/access/roles.ts";
import { RPC_COMMANDS } from "../../../lib/rpc/messages.ts";

/** Every command of the RPC protocol. A new command fails this test until its role is written here. */
const EXPECTED: Readonly<Record<Role, readonly string[]>> = {
  read: [
    "auth",
    "diagnose",
    "get-coordinate",
    "handshake",
    "history",
    "members",
    "members-filtered",
    "monitor",
    "report",
    "retained",
    "rollout-progress",
    "services",
    "stats",
    "stop",
    "stream",
  ],
  write: ["event", "query", "respond", "retain", "retained-delete", "rollout"],
  admin: [
    "drain",
    "drain-services",
    "force-leave",
    "install-key",
    "invitation",
    "join",
    "leave",
    "list-keys",
    "reload",
    "remove-key",
    "tags",
    "use-key",
  ],
};

Deno.test("roleFor() returns the lowest role for every command of the RPC protocol", () => {
  const found: Record<Role, string[]> = { read: [], write: [], admin: [] };
  for (const command of Object.keys(RPC_COMMANDS).sort()) found[roleFor(command)].push(command);
  deepEqual(found, EXPECTED);
  equal(roleFor("a command of the future"), "admin");
});

Deno.test("roleAllows(): each role includes the rights of the roles before it", () => {
  const allowed = (role: Role) => ["members", "event", "leave"].map((command) => roleAllows(role, command));
  deepEqual(allowed("read"), [true, false, false]);
  deepEqual(allowed("write"), [true, true, false]);
  deepEqual(allowed("admin"), [true, true, true]);
});
