/** The shell functions of packaging/agents.sh, with a stand-in for systemd. */
import { deepEqual } from "../../support/assert.ts";
import { ROOT } from "../../../scripts/support/root.ts";

/** What `systemctl show` prints for a unit without restrictions. */
const DEFAULTS = {
  Type: "notify",
  MemoryDenyWriteExecute: "no",
  SystemCallFilter: "~",
  SystemCallErrorNumber: "2147483646",
  RestrictAddressFamilies: "~",
  LimitASSoft: "infinity",
};

/** The names of the settings that the installation would object to. */
async function harmfulSettings(properties: Partial<typeof DEFAULTS>): Promise<string[]> {
  const script = '. "$0"; property_of() { printenv "$2"; }; harmful_settings serf.service';
  const { code, stdout, stderr } = await new Deno.Command("sh", {
    args: ["-euc", script, `${ROOT}/packaging/agents.sh`],
    env: { ...DEFAULTS, ...properties },
  }).output();
  const decoder = new TextDecoder();
  deepEqual([code, decoder.decode(stderr)], [0, ""]);
  return decoder.decode(stdout).match(/(?<=^ +)\w+/gm) ?? [];
}

Deno.test({
  name: "the installation objects only to unit settings that the agent cannot run with",
  ignore: Deno.build.os === "windows",
  fn: async () => {
    const cases: [Partial<typeof DEFAULTS>, ...string[]][] = [
      [{}],
      [{ MemoryDenyWriteExecute: "yes", LimitASSoft: "4294967296" }, "MemoryDenyWriteExecute", "LimitAS"],
      [{ LimitASSoft: String(96 * 2 ** 30) }],
      [{ SystemCallFilter: "read setgroups write" }, "SystemCallFilter"],
      [{ SystemCallFilter: "read setgroups write", SystemCallErrorNumber: "1" }],
      [{ SystemCallFilter: "pkey_alloc read setgroups" }],
      [{ SystemCallFilter: "~setgroups setuid" }, "SystemCallFilter"],
      [{ SystemCallFilter: "~mount pkey_alloc:EPERM setgroups32" }],
      [{ RestrictAddressFamilies: "AF_INET AF_INET6" }, "RestrictAddressFamilies"],
      [{ RestrictAddressFamilies: "AF_INET AF_INET6", Type: "simple" }],
      [{ RestrictAddressFamilies: "AF_INET AF_UNIX" }],
      // Older versions of systemd print these values.
      [{ SystemCallFilter: "read write", SystemCallErrorNumber: "0" }, "SystemCallFilter"],
      [{ SystemCallFilter: "", RestrictAddressFamilies: "[unprintable]" }],
    ];
    for (const [properties, ...expected] of cases) {
      deepEqual(await harmfulSettings(properties), expected, JSON.stringify(properties));
    }
  },
});
