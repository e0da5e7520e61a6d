/** Runs ShellCheck, which must be on the PATH, on the scripts of `serf app` and on the shell scripts in `packaging`. */
import { parseApp } from "../../lib/app/app.ts";
import { scriptsOf } from "../../lib/app/scripts.ts";
import { fillIn, readAgentFunctions } from "../build/package_files.ts";
import { ROOT } from "../support/root.ts";

/** agents.sh is checked as part of the scripts that include it. */
const PACKAGED = ["install.sh", "debian/postinst", "debian/prerm", "debian/postrm", "completions/serf.bash"];

const scripts = scriptsOf(
  parseApp("shop", ["web=8080/health", "admin=127.0.0.1:8081", "worker"]),
  { unit: "serf", program: "/usr/bin/serf" },
);
const included = { "#AGENTS#\n": await readAgentFunctions(ROOT) };
for (const path of PACKAGED) {
  scripts.set(path.replace("/", "-"), fillIn(await Deno.readTextFile(`${ROOT}/packaging/${path}`), included));
}
const cwd = await Deno.makeTempDir({ prefix: "serf-shellcheck-" });
try {
  for (const [name, text] of scripts) await Deno.writeTextFile(`${cwd}/${name}`, text);
  Deno.exitCode =
    (await new Deno.Command("shellcheck", { args: [...scripts.keys()], cwd }).spawn().status).code;
} finally {
  await Deno.remove(cwd, { recursive: true });
}
