/** Which Deno the npm package's `serf` chooses, and how it exits after a signal. A script stands in for Deno and the program. */
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual } from "../support/assert.ts";
import { needing } from "../support/capabilities.ts";
import { ENV, inFolder, shell } from "../support/installation.ts";
import { CAN_MOUNT } from "../support/namespaces.ts";
import { signalsIn } from "../support/process_facts.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";

const SHELL_CODES = { SIGHUP: 129, SIGINT: 130, SIGQUIT: 131, SIGTERM: 143 } as const;
const PID_ONE = ["unshare", "--pid", "--fork", "--kill-child"];
const NAMESPACES = [{ name: "namespaces", isPresent: () => CAN_MOUNT }];

/** The script hangs in the subcommand `$HANG`: `eval` while the launcher looks for Deno, or `run` afterwards. */
const SET_UP = `
  mkdir -p packaging dist/npm bin; cp -r '${ROOT}/packaging/npm' packaging; cp '${ROOT}/package.json' .
  echo [] > dist/npm/options.json
  printf '#!/bin/sh\n[ $1 != $HANG ] || { : > "$READY"; exec sleep 600; }\necho "2.9.9,$0"\n' > bin/deno
  chmod +x bin/deno`;

/** @returns how the launcher ended after each signal. */
async function endings(prefix: readonly string[], hang: "eval" | "run", signals = Object.keys(SHELL_CODES)) {
  const endings = {};
  await inFolder(async (cwd) => {
    await shell(cwd, SET_UP);
    for (const signal of signals) {
      const env = { PATH: `${cwd}/bin:${ENV.PATH}`, HANG: hang, READY: `${cwd}/${signal}` };
      const [command, ...args] = [...prefix, "env", "--default-signal", "node", "packaging/npm/serf.js"];
      const child = new Deno.Command(command, { args, cwd, env }).spawn();
      const limit = setTimeout(() => child.kill("SIGKILL"), PATIENCE_MS);
      await eventually("the script hangs", PATIENCE_MS, () => Deno.stat(env.READY).catch(() => false));
      const children = `/proc/${child.pid}/task/${child.pid}/children`;
      const pid = prefix.length === 0 ? child.pid : Number(Deno.readTextFileSync(children));
      // As PID 1, the launcher handles SIGQUIT from the start, but SIGHUP only once it has started the program.
      const handled = hang === "run" ? ["SIGHUP", "SIGQUIT"] : ["SIGQUIT"];
      await eventually("the launcher handles signals", PATIENCE_MS, () => {
        const caught = signalsIn(Deno.readTextFileSync(`/proc/${pid}/status`), "SigCgt");
        return handled.every((each) => caught.includes(each));
      });
      // An early SIGHUP must not stop PID 1, because it may mean "reload".
      if (hang === "eval") Deno.kill(pid, "SIGHUP");
      Deno.kill(pid, signal);
      const status = await child.status;
      clearTimeout(limit);
      endings[signal] = status.signal ?? status.code;
    }
  });
  return endings;
}

Deno.test("npm's launcher prefers the Deno on PATH, unless it is too old or accepts forged certificates", () =>
  inFolder(async (cwd) => {
    await shell(
      cwd,
      `${SET_UP}
      printf '#!/bin/sh\n[ $1 = run ] && echo PATH || echo "$VERSION,$0"\n' > bin/deno
      printf '#!/bin/sh\n[ $1 = run ] && echo npm || echo "2.9.9,$0"\n' > bin/npx; chmod +x bin/npx`,
    );
    const expected = {
      npm: ["2.3.7", "2.9.0", "2.9.7"],
      PATH: ["2.4.2", "2.9.8", "2.9.10", "2.10.0", "3.9.0"],
    };
    for (const [source, versions] of Object.entries(expected)) {
      for (const version of versions) {
        const chosen = await shell(
          cwd,
          `VERSION=${version} PATH="$PWD/bin:$PATH" node packaging/npm/serf.js`,
        );
        deepEqual([version, chosen.trim()], [version, source]);
      }
    }
  }));

Deno.test("npm's launcher dies of the signal that killed the program", async () => {
  deepEqual(Object.values(await endings([], "run")), Object.keys(SHELL_CODES));
});

Deno.test(
  needing(NAMESPACES, "as PID 1, npm's launcher exits with 128 + N if a signal killed the program"),
  async () => {
    deepEqual(await endings(PID_ONE, "run"), SHELL_CODES);
  },
);

Deno.test(
  needing(NAMESPACES, "as PID 1, npm's launcher exits with 128 + N while it looks for Deno"),
  async () => {
    const { SIGHUP: _, ...codes } = SHELL_CODES;
    deepEqual(await endings(PID_ONE, "eval", Object.keys(codes)), codes);
  },
);
