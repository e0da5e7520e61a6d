/** Scripts in a configuration that cannot start, with a real shell. */
import { deepEqual } from "../../../support/assert.ts";
import { findCommandFaults, warnOfHandlers } from "../../../../lib/daemon/validate/command_faults.ts";
import { parseEventHandler } from "../../../../lib/agent/config/handler_spec.ts";
import { readSettingsOf } from "../../../../lib/daemon/validate/file_faults.ts";
import { runScript } from "../../../../lib/platform/process/deno_process.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";
import { RecordingLogger } from "../../../support/recording_logger.ts";

const { runtime, clock } = new FakePlatform({});
const platform = { runScript, runtime, clock };

/** Runs `action` with a directory of scripts, one for each fault. */
async function withScripts(action: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    const script = async (name: string, text: string, mode: number) => {
      await Deno.writeTextFile(`${directory}/${name}`, text);
      await Deno.chmod(`${directory}/${name}`, mode);
    };
    await script("good", "#!/bin/sh\ntouch ran\n", 0o755);
    await script("mode", "#!/bin/sh\n", 0o644);
    await script("dos", "#!/bin/sh\r\necho\r\n", 0o755);
    await action(directory);
    deepEqual([...Deno.readDirSync(directory)].length, 3, "no script has run");
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

Deno.test({
  name: "findCommandFaults() finds scripts that are missing, not executable, or written on Windows",
  ignore: Deno.build.os === "windows",
  fn: () =>
    withScripts(async (directory) => {
      const json = JSON.stringify({
        tags: { role: "web" },
        join_command: ` ${directory}/mode --token=s3cret`,
        event_handlers: [
          `${directory}/good a`,
          `member-join=${directory}/dos`,
          { command: `${directory}/none` },
          "./nowhere/x",
          "user:x=/",
          "echo /none",
          `x=1 ${directory}/none`,
          "foo=/none",
          { command: "user:x=/none" },
          { command: "user=a echo", tags: { role: "web" } },
          { command: "/none", tags: { role: "db" } },
        ],
      });
      const found = await findCommandFaults(readSettingsOf("/c", json, []), platform);
      deepEqual(
        found.map(({ key, text }) =>
          `${key}: ${text.replaceAll(directory, "D").replace(/user .*/, "user U")}`
        ).sort(),
        [
          "event_handlers[1]: D/dos has Windows line endings. Run: sed -i 's/\\r$//' 'D/dos'",
          "event_handlers[2]: D/none does not exist for the user U",
          `event_handlers[3]: ./nowhere/x does not exist in ${Deno.cwd()}. Use an absolute path`,
          "event_handlers[4]: / is not a file",
          "event_handlers[8]: 'user:x' is an event, not part of the command. Move it to 'events'",
          "join_command: D/mode is not executable. Run: chmod +x 'D/mode'",
        ],
      );
    }),
});

Deno.test({
  name: "findCommandFaults() names a script's interpreter if it does not exist",
  ignore: Deno.build.os === "windows",
  async fn() {
    const missing = (name: string) => `needs the interpreter ${name}, which does not exist for the user U`;
    const advice = ". Install it, or correct the script's #! line";
    const cases = [
      ["#!/none/bash\necho\n", missing("/none/bash") + advice],
      ["#! \t/none/python3\t-u --token=s3cret", missing("/none/python3") + advice],
      ["#!/bin/s*\n", missing("/bin/s*") + advice],
      [
        "#!sh\n",
        `needs the interpreter sh, which does not exist in ${Deno.cwd()}. Use an absolute path in the script's #! line`,
      ],
      ["#!/bin/sh\r\n", "has Windows line endings. Run: sed -i 's/\\r$//' 'FILE'"],
      ["#! /bin/sh -e\n", undefined],
      // The agent can have another PATH, and `env` itself names a program that it cannot find.
      ["#!/usr/bin/env none\n", undefined],
      // The shell runs these scripts itself.
      ["#!\n", undefined],
      ["echo\n#!/none/bash\n", undefined],
      ["", undefined],
    ] as const;
    const path = await Deno.makeTempFile();
    try {
      await Deno.chmod(path, 0o755);
      const settings = readSettingsOf("/c", JSON.stringify({ event_handlers: [path] }), []);
      for (const [script, fault] of cases) {
        await Deno.writeTextFile(path, script);
        const [found] = await findCommandFaults(settings, platform);
        const text = found?.text.replaceAll(path, "FILE").replace(/user \S*\. /, "user U. ");
        deepEqual(text, fault && `FILE ${fault}`, script);
      }
    } finally {
      await Deno.remove(path);
    }
  },
});

Deno.test({
  name: "warnOfHandlers() logs each script that cannot start once",
  ignore: Deno.build.os === "windows",
  fn: () =>
    withScripts(async (directory) => {
      const logger = new RecordingLogger();
      const handlers = ["good", "mode", "mode"].map((name) => parseEventHandler(`user=${directory}/${name}`));
      handlers.push(parseEventHandler({ command: `${directory}/none`, tags: { role: "db" } }));
      await warnOfHandlers(handlers, new Map([["role", "web"]]), platform, logger);
      deepEqual(logger.lines.map((line) => line.replaceAll(directory, "D")), [
        "WARN agent: event_handlers: D/mode is not executable. Run: chmod +x 'D/mode'",
      ]);
    }),
});

Deno.test({
  name: "findCommandFaults() and warnOfHandlers() start one shell for 300 handlers",
  ignore: Deno.build.os === "windows",
  async fn() {
    let shells = 0;
    const counting: typeof platform = {
      ...platform,
      runScript: (script, options) => {
        shells++;
        return runScript(script, options);
      },
    };
    const specs = Array.from({ length: 300 }, (_, i) => i % 2 === 0 ? `/none/${i}` : `/bin/sh ${i}`);
    const settings = readSettingsOf("/c", JSON.stringify({ event_handlers: specs }), []);
    const found = await findCommandFaults(settings, counting);
    const logger = new RecordingLogger();
    await warnOfHandlers(specs.map(parseEventHandler), new Map(), counting, logger);
    deepEqual([shells, found.length, logger.lines.length], [2, 150, 150]);
    deepEqual([found[149]!.key, found[149]!.text.split(" ")[0]], ["event_handlers[298]", "/none/298"]);
  },
});
