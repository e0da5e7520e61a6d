/** `serf validate -stdin-unit` checks what a systemd unit will run, for the installers. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import { agentArguments } from "../../../lib/daemon/validate/unit_command.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

const KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const FILES = {
  "/etc/serf/keyring.json": `["${KEY}"]`,
  "/good.conf": "{}",
  "/bad.conf": '{"profile": "moon"}',
  "/retained.conf": '{"event_handlers": [{"events": ["user:deploy"], "command": "true", "retained": true}]}',
  "/srv/Applications/cluster/serf": '{"profile": "moon"}',
  "/opt/serf": "#!/bin/sh\n",
  "/usr/bin/serf": "\x7fELF",
};

interface Unit {
  /** The command, as `systemctl show` prints it. */
  readonly shown: string;
  /** The unit's files, if they don't have the same command. */
  readonly written?: string;
  readonly properties?: string;
  readonly inherited?: string;
  readonly environmentFiles?: string;
}

function describe({ shown, written, properties = "", inherited = "", environmentFiles = "" }: Unit): string {
  const start = `ExecStart={ path=${shown.split(" ")[0]} ; argv[]=${shown} ; ignore_errors=no ; pid=0 }`;
  const defaults = "RootDirectory=\nRootDirectoryStartOnly=no\nDynamicUser=no\nAmbientCapabilities=cap_kill";
  return [
    `${start}\n${start.replace("ExecStart", "ExecStartPre")}\n${defaults}\n${properties}\n`,
    `# /etc/systemd/system/serf.service\n[Service]\n${
      written ?? `ExecStart=${shown}`
    }\nExecStartPre=/bin/true\n`,
    inherited,
    environmentFiles,
  ].join("\0");
}

function argumentsOf(shown: string, rest: Omit<Unit, "shown"> = {}): string[] {
  const { files } = new FakePlatform({ files: FILES });
  return agentArguments(describe({ shown: `serf agent ${shown}`, ...rest }), files);
}

async function validate(unit: Unit | string | Error): Promise<{ code: number; out: string; err: string }> {
  const platform = new FakePlatform({ files: FILES });
  platform.readPayload = () =>
    unit instanceof Error
      ? Promise.reject(unit)
      : Promise.resolve(new TextEncoder().encode(typeof unit === "string" ? unit : describe(unit)));
  const code = await runCli(["validate", "-stdin-unit", "-config-dir=/etc/serf/"], platform);
  return { code, out: platform.output, err: platform.errors };
}

const validateFlags = (flags: string) => validate({ shown: `/usr/bin/serf agent ${flags}` });

Deno.test("a unit's arguments keep their quoted spaces, and come from its last ExecStart", () => {
  const written = `ExecStart=/bin/false x
ExecStart=
  ExecStart = -serf agent -node=%i\\
  # A comment.
"-tag=a=b #c" -config-file='/my files/x' ""
; ExecStart=/bin/false
Environment=ExecStart=other`;
  deepEqual(argumentsOf("-node=web -tag=a=b #c -config-file=/my files/x ", { written }), [
    "-node=web",
    "-tag=a=b #c",
    "-config-file=/my files/x",
    "",
  ]);
});

Deno.test("a unit's variables are expanded as systemd expands them, and nothing is executed", () => {
  const unit = {
    inherited: "A=manager\nB=manager\nC=manager\n",
    properties: String.raw`Environment=B=unit=1 C=unit "TWO=x 'y z' \"\$q\" a\\ b" HOME=/h`,
    environmentFiles: "C=first\nC=file\nEMPTY=\n",
  };
  deepEqual(argumentsOf("${A},${B},${C} ${HOME}", unit), ["manager,unit=1,file", "/h"]);
  deepEqual(argumentsOf("$V", { environmentFiles: `V=-a='b c'"d e"` }), ["-a=b cd e"]);
  deepEqual(argumentsOf("$TWO", unit), ["x", "y z", "$q", "a b"]);
  deepEqual(argumentsOf("-a=${TWO}", unit), [`-a=x 'y z' "$q" a\\ b`]);
  deepEqual(argumentsOf("$NONE ${EMPTY} $USERS $MY_HOME -a=$A $$A -b=$(id)", unit), [
    "",
    "-a=$A",
    "$A",
    "-b=$(id)",
  ]);
});

Deno.test("a unit's environment files can have comments, quotes and continued lines", () => {
  const values = {
    "V=a b  \n#V=no\n;V=no\nexport V=no": "a b",
    "  V = a \\\nb\\$": "a b$",
    'V="a \\"b\\" \\n\\\n\nV=c"': 'a "b" \\n\nV=c',
    "V='a\\$ \"b\"'c\r": 'a\\$ "b"c',
    'V=-tag="a b"': '-tag="a b"',
    "V=": "",
  };
  for (const [text, value] of Object.entries(values)) {
    deepEqual(argumentsOf("${V}", { environmentFiles: `V=old\n${text}\n` }), [value], text);
  }
});

Deno.test("validate checks the unit's config files instead of /etc/serf", async () => {
  const valid = { code: 0, out: "The configuration is valid.\n", err: "1 file read\n" };
  deepEqual(await validateFlags("-config-file /good.conf"), valid);
  // The real executable cannot be read either.
  deepEqual(await validate({ shown: "/usr/local/bin/serf agent -config-file=/good.conf" }), valid);
  deepEqual(await validateFlags("-node=a"), { ...valid, err: "0 files read\n" });
  deepEqual(await validate("Id=serf.service\nLoadState=masked\n"), { ...valid, err: "0 files read\n" });
  const { code, out } = await validateFlags("--config-file=/bad.conf");
  equal(code, 1);
  match(out, /^\/bad\.conf:1: profile: Unknown profile: moon/);
});

Deno.test("validate checks the unit's flags together with its config files", async () => {
  const codes = {
    "-config-file=/bad.conf -profile=wan": 0,
    "-config-file=/retained.conf": 1,
    "-config-file=/retained.conf -snapshot=/s": 0,
    "-tag a=b -tags-file=/t": 1,
    "-join=10.0.0.1,10.0.0.2": 1,
    "-join=10.0.0.1 -join=10.0.0.2": 0,
  };
  for (const [flags, code] of Object.entries(codes)) equal((await validateFlags(flags)).code, code, flags);
  match((await validateFlags("-profile=moon")).out, /^ExecStart: -profile: Unknown profile: moon/);
});

Deno.test("validate rejects the flags that the agent rejects, and never prints a key", async () => {
  const mistakes = [
    `-join a b -encrypt ${KEY}`,
    `-encrypt=${KEY.slice(0, 28)}`,
    `-encrypt=${KEY} -keyring-file=/etc/serf/keyring.json`,
    `-encript=${KEY}`,
    `-profile=${KEY}`,
    `-retry-interval=${KEY}`,
  ];
  for (const flags of mistakes) {
    const { code, out, err } = await validateFlags(flags);
    equal(code, 1, flags);
    match(out, /^ExecStart: /);
    ok(!(out + err).includes(KEY.slice(0, 8)), out + err);
  }
});

Deno.test("validate doesn't mistake the name of a config file for a key", async () => {
  match(
    (await validateFlags("-config-file=/srv/Applications/cluster/serf")).out,
    /^\/srv\/Applications\//,
  );
});

Deno.test("validate says so, and checks the given files, if it cannot tell what the unit runs", async () => {
  const shown = "/usr/bin/serf agent -config-file=/good.conf";
  const settings = ["RootDirectory=/r", "BindReadOnlyPaths=/a:/b", "DynamicUser=yes", "PassEnvironment=A"];
  const cases: [Unit | string | Error, string][] = [
    ["", "exactly one ExecStart"],
    [describe({ shown, properties: describe({ shown }).split("\n")[0]! }), "exactly one ExecStart"],
    [new Error("too long"), "could not be read (too long)"],
    [{ shown: "/opt/serf agent" }, "a script or another program"],
    [{ shown: "/bin/sh -c serf" }, "a script or another program"],
    [{ shown: "missing agent" }, "a script or another program"],
    [{ shown: "/usr/bin/serf monitor" }, "does not run 'serf agent'"],
    [{ shown, written: `ExecStart=+${shown}` }, "special prefix"],
    [{ shown, written: `ExecStart=-!${shown}` }, "special prefix"],
    [{ shown, written: "" }, "ambiguous"],
    [{ shown: `${shown} a b`, written: `ExecStart=${shown} a\\sb` }, "ambiguous"],
    [{ shown: `${shown} -snapshot=\${STATE_DIRECTORY}/s` }, "uses $STATE_DIRECTORY"],
    [{ shown: `${shown} -advertise=\${IP}:7946` }, "uses $IP"],
    [{
      shown: `${shown} $OPTIONS`,
      properties: "Environment=A=1 [unprintable]",
      written: `Environment=A=1 \\\n "OPTIONS=-tag a=b"\nExecStart=${shown} $OPTIONS`,
    }, "uses $OPTIONS, and"],
    [{ shown: `${shown} -config-file=/run/generated.json` }, "/run/generated.json does not exist"],
    [{ shown: `${shown} -keyring-file=/tmp/keys` }, "/tmp/keys does not exist"],
    [{ shown, properties: "AmbientCapabilities=cap_chown cap_dac_override" }, "sets AmbientCapabilities."],
    ...settings.map((
      properties,
    ): [Unit, string] => [{ shown, properties }, `sets ${properties.split("=")[0]}.`]),
  ];
  for (const [unit, reason] of cases) {
    const { code, out, err } = await validate(unit);
    match(err, /^Warning: Cannot tell which configuration .* Checking \/etc\/serf\/ instead\n/);
    ok(err.includes(reason), err);
    equal(code, 1);
    match(out, /^\/etc\/serf\/keyring\.json/);
  }
});

Deno.test("a unit's variables can contain the characters that systemctl escapes", () => {
  const properties = String.raw`Environment="A=-rejoin \t-tag\na=b" "B=-tag=c=\\t"`;
  deepEqual(argumentsOf("$A ${B}", { properties }), ["-rejoin", "-tag", "a=b", "-tag=c=\\t"]);
  const inherited = String.raw`A=$'-tag "a=b c"\t-rejoin'
B=$'-tag=c=it\'s'`;
  deepEqual(argumentsOf("$A ${B}", { inherited }), ["-tag", "a=b c", "-rejoin", "-tag=c=it's"]);
});

Deno.test("a variable that systemctl cannot print does not matter if ExecStart uses only known ones", () => {
  const unit = { properties: "Environment=[unprintable] A=a", inherited: "B=b\n", environmentFiles: "C=\n" };
  deepEqual(argumentsOf("-rejoin $A ${B} $C", unit), ["-rejoin", "a", "b"]);
  deepEqual(argumentsOf("$UNSET", { properties: 'Environment="A=is [unprintable]"' }), []);
  const written =
    '#Environment="UNSET=a b"\nEnvironment="NOT_UNSET=a b"\nExecStart=/usr/bin/serf agent $UNSET';
  deepEqual(argumentsOf("$UNSET", { ...unit, written }), []);
});
