/** The generated check of a process without a port, with its paths moved to a temporary directory. */
import { scriptsOf } from "../../../lib/app/scripts.ts";
import { equal } from "../../support/assert.ts";

Deno.test({
  name: "the check of a worker says why it fails, and follows no link",
  ignore: Deno.build.os !== "linux",
}, async () => {
  const root = await Deno.makeTempDir();
  const script = scriptsOf("shop", "serf").get("check").replace(/\/(?:run|var\/lib)\/serf-apps/g, root);
  const check = async () => {
    const { code, stdout } = await new Deno.Command("sh", { args: ["-c", script, "check", "worker"] })
      .output();
    return `${code} ${new TextDecoder().decode(stdout)}`.trim();
  };
  const started = `${root}/shop-worker/started`;
  try {
    for (const name of ["shop", "shop-worker"]) await Deno.mkdir(`${root}/${name}`);
    equal(await check(), "1 not deployed yet");
    await Deno.symlink("versions/1", `${root}/shop/current`);
    equal(await check(), "1 the process does not run");
    await Deno.writeTextFile(started, "");
    equal(await check(), "1 the process has run for less than 5 s");
    for (const time of [new Date("2100-01-01T00:00:00Z"), new Date(0)]) {
      await Deno.utime(started, time, time);
      equal(await check(), "0");
    }
    await Deno.rename(started, `${root}/old`);
    await Deno.symlink(`${root}/old`, started);
    equal(await check(), "1 the process does not run");
    await Deno.remove(started);
    await Deno.mkdir(started);
    await Deno.rename(`${root}/old`, `${started}/old`);
    equal(await check(), "1 the process does not run");
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});
