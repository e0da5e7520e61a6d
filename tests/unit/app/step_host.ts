/** Runs the steps of a deployment with a real socket, disk and shell, but without systemd. */
import { parseApp } from "../../../lib/app/app.ts";
import { prepare, switchVersion } from "../../../lib/app/deploy_steps.ts";
import { chunksOf, readSentFiles } from "../../../lib/app/sent_files.ts";
import { outputOf } from "../../../lib/app/shell.ts";
import { Caller, callStep, SUCCESS } from "../../../lib/app/step_protocol.ts";
import { Versions } from "../../../lib/app/versions.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { equal, ok } from "../../support/assert.ts";

const platform = createPlatform();
export const RECORDED = `build: echo "build $(cat name)" >>../../../log
release: echo "release $(cat name)" >>../../../log
web: cat name
worker: true
`;

class Host {
  connection;
  /** Resolves when the step has ended. */
  ended;
  /** The PATH of all commands. */
  path;
  disposable = [];

  constructor(readonly root: string) {}

  sh(command: string) {
    return outputOf(`cd ${this.root} && ${command}`, platform);
  }

  /** Makes the files of a rollout. @param edit a command that changes the content of the archive. */
  async pack(name: string, { procfile = RECORDED, env = undefined, edit = "true" } = {}) {
    const directory = await Deno.makeTempDir({ dir: this.root });
    await Deno.mkdir(`${directory}/source`);
    await Deno.mkdir(`${directory}/files`);
    await Deno.writeTextFile(`${directory}/source/Procfile`, procfile);
    await Deno.writeTextFile(`${directory}/source/name`, name);
    if (env !== undefined) await Deno.writeTextFile(`${directory}/files/.env`, env);
    await this.sh(`cd ${directory}/source && ${edit} && tar -czf ../files/app.tar.gz .`);
    return { label: name, directory: `${directory}/files` };
  }

  async call(step, { label, directory }, trigger = "rollout") {
    const { archivePath, ...files } = await readSentFiles(directory);
    const listener = await platform.listenUnix(`${this.root}/socket`, 0o600);
    this.ended = listener.accept().then((connection) => this.#serve(step, connection));
    this.connection = await platform.dialUnix(`${this.root}/socket`);
    let output = "";
    const request = { ...files, label, trigger };
    const isOk = await callStep(this.connection, request, chunksOf(archivePath), (text) => output += text);
    await this.ended;
    listener.close();
    return { isOk, output };
  }

  /** Does what the step's unit does. */
  async #serve(step, connection) {
    const caller = new Caller(connection);
    const { processes } = parseApp("shop", ["web=8080", "worker"]);
    await step({
      app: "shop",
      caller,
      disposable: this.disposable,
      processes,
      versions: new Versions(this.root, platform.files),
      platform,
    })
      .then(() => connection.write(Uint8Array.of(SUCCESS)), (error) => caller.say(error.message));
    await connection.drained();
    connection.close();
  }

  async deploy(version, trigger = "rollout") {
    const prepared = await this.call(prepare, version, trigger);
    ok(prepared.isOk, prepared.output);
    const { isOk, output } = await this.call(switchVersion, version, trigger);
    ok(isOk, output);
    return output;
  }

  async refusal(version, trigger = "rollout") {
    const { isOk, output } = await this.call(prepare, version, trigger);
    equal(isOk, false, output);
    return output;
  }

  async takeLog() {
    return (await this.sh("touch log; cat log; rm log")).split("\n").filter(Boolean);
  }

  async unpacked() {
    return (await this.sh("for file in versions/*/app/name; do cat $file; echo; done")).split("\n").sort();
  }

  runWeb() {
    return this.sh("PORT=8080 sh current/run/web");
  }
}

export function testHost(name: string, run: (host: Host) => Promise<void>): void {
  Deno.test({
    name,
    ignore: Deno.build.os !== "linux",
    async fn() {
      const root = await Deno.makeTempDir();
      // The real `sync` would wait for all that other tests have written.
      await Deno.writeTextFile(`${root}/sync`, "#!/bin/sh\n", { mode: 0o755 });
      const host = new Host(root);
      host.path = `${root}:${Deno.env.get("PATH")}`;
      const { runScript } = platform;
      platform.runScript = (script, options) => runScript(script, { ...options, env: { PATH: host.path } });
      try {
        await run(host);
      } finally {
        platform.runScript = runScript;
        await outputOf(`chmod -R u+w ${root}; rm -r ${root}`, platform);
      }
    },
  });
}
