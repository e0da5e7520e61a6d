/** Local times agree with `date`, however the host or the container sets its time zone. */
import { OURS } from "../lab/binaries.ts";
import { equal, ok } from "../support/assert.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";
import { zoneFile } from "../support/zone_file.ts";

/** Daylight saving time on all days but one, and an offset that no real zone has. */
const RULE = "AAA-3:17BBB,J1/0,J365/0";
/** Hides the host's tzdata. `zone` is a file with {@linkcode RULE}. */
const NO_TZDATA = `mkdir -p /usr/share/zoneinfo; mount -t tmpfs tmpfs /usr/share/zoneinfo
  rm -f /etc/localtime; base64 -d <<< ${zoneFile(RULE).toBase64()} > zone`;

function testZones(name: string, body: (sandbox: Sandbox) => Promise<void>): void {
  Deno.test({
    name: `e2e: ${name}`,
    ignore: OURS === undefined || !CAN_SANDBOX,
    async fn() {
      await using sandbox = await Sandbox.create(OURS!);
      await output(sandbox, NO_TZDATA);
      await body(sandbox);
    },
  });
}

async function output(sandbox: Sandbox, commands: string): Promise<string> {
  const child = sandbox.run(commands);
  equal(await child.ended(), 0, child.stdout);
  return child.stdout.trim();
}

/**
 * Starts an agent after the commands `setup`. Its first log line must have a time between two calls of `date`.
 * @param dateZone the value of TZ for `date`, if it cannot find the agent's zone.
 */
async function checkLogTime(sandbox: Sandbox, setup: string, dateZone?: string): Promise<void> {
  const date = `${dateZone === undefined ? "" : `TZ=${dateZone}`} date '+%Y/%m/%d %T'`;
  const text = await output(
    sandbox,
    `rm -f /etc/localtime; ${setup}
    ${date}
    exec 3< <(exec serf agent -bind=127.0.0.1:0 -rpc-addr=127.0.0.1:0)
    grep -m1 -F '[INFO]' <&3; kill -KILL $!
    ${date}`,
  );
  const [before, logged, after] = text.match(/\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d/g)!;
  ok(before <= logged && logged <= after, `${setup}\n${text}`);
}

testZones("log timestamps use the time zone from a zone file, or from a rule in TZ", async (sandbox) => {
  const utc = "/usr/share/zoneinfo/UTC";
  await checkLogTime(sandbox, "cp zone /etc/localtime");
  // A container engine follows the link, so the name of the mounted file is still UTC.
  await checkLogTime(sandbox, `touch ${utc}; ln -s ${utc} /etc/localtime; mount --bind zone /etc/localtime`);
  await checkLogTime(sandbox, "export TZ=:$PWD/zone");
  await checkLogTime(sandbox, "export TZDIR=$PWD TZ=zone");
  await checkLogTime(sandbox, `export TZ=${RULE}`);
});

testZones("the name of a time zone works without tzdata", async (sandbox) => {
  await checkLogTime(sandbox, "cp zone /etc/localtime; export TZ=Asia/Tokyo", "JST-9");
  await checkLogTime(sandbox, "export TZ=:Etc/GMT+3", "AAA3");
});

testZones("serf history reads and prints times in the zone of /etc/localtime", async (sandbox) => {
  const sydney = zoneFile("AEST-10AEDT,M10.1.0,M4.1.0/3");
  await output(sandbox, `base64 -d <<< ${sydney.toBase64()} > /etc/localtime`);
  ok(await sandbox.run("exec serf agent -bind=127.0.0.1").until("Log data will now stream in"));
  const cases = [
    ["2020-01-15T00:00:00Z", "2020-07-15T00:00:00Z", "2020-01-15 11:00:00 to 2020-07-15 10:00:00"],
    // The clocks skipped the hour after 02:00 on that day.
    ["2020-10-04T02:30", "06:00", "2020-10-04 03:30:00 to 2020-10-04 06:00:00"],
  ];
  for (const [since, until, period] of cases) {
    const text = await output(sandbox, `serf history -since=${since} -until=${until}`);
    ok(text.startsWith(period), text);
  }
});
