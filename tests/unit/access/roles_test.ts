import { deepEqual, equal } from "../../support/assert.ts";
import { type Role, roleIncludes, ROLES } from "../../../lib/access/roles.ts";
import { RPC_COMMANDS } from "../../../lib/rpc/commands.ts";

/** Every command of the RPC protocol. A new command fails this test until its role is written here. */
const EXPECTED: Readonly<Record<Role, readonly string[]>> = {
  guest: [
    "auth",
    "deployed",
    "diagnose",
    "get-coordinate",
    "handshake",
    "history",
    "members",
    "members-filtered",
    "report",
    "retained",
    "rollout-progress",
    "rollout-watch",
    "services",
    "stats",
    "stop",
    "stream",
  ],
  read: ["monitor"],
  write: [
    "deployed-log",
    "event",
    "query",
    "respond",
    "retain",
    "retained-delete",
    "rollback",
    "rollout",
    "rollout-begin",
    "rollout-stop",
    "upload",
    "upload-begin",
  ],
  admin: [
    "deployed-forget",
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

Deno.test("every command of the RPC protocol has the expected role", () => {
  const found: Record<Role, string[]> = { guest: [], read: [], write: [], admin: [] };
  for (const [name, { role }] of Object.entries(RPC_COMMANDS)) found[role].push(name);
  for (const role of ROLES) deepEqual(found[role].sort(), EXPECTED[role]);
});

Deno.test("roleIncludes(): each role includes the rights of the roles before it", () => {
  const included = (role: Role) => ROLES.filter((needed) => roleIncludes(role, needed)).join(" ");
  equal(included("guest"), "guest");
  equal(included("read"), "guest read");
  equal(included("write"), "guest read write");
  equal(included("admin"), "guest read write admin");
});
