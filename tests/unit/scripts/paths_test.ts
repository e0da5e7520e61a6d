/** The project works in a folder with any name. */
import { equal, match } from "../../support/assert.ts";
import { ROOT } from "../../../scripts/support/root.ts";

Deno.test("scripts run from a checkout whose path has a space, a percent sign and a number sign", async () => {
  const directory = await Deno.makeTempDir({ prefix: "sp ace 100%25 #1 " });
  try {
    await Deno.symlink(ROOT, `${directory}/serf`);
    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "--allow-read", `${directory}/serf/scripts/check/layers.ts`],
      cwd: directory,
      stdin: "null",
    }).output();
    const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
    equal(decode(stderr), "");
    match(decode(stdout), /^layers: \d{3,} files, 0 violations\n$/);
    equal(code, 0);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
