/** The parts that start and stop an agent: banner and signals. */
import { deepEqual, equal } from "../../support/assert.ts";
import { bannerText } from "../../../lib/daemon/banner.ts";
import { SIGNAL_TEXTS, SignalWatch } from "../../../lib/daemon/signals.ts";
import { FakePlatform, settle } from "../../support/fakes/platform.ts";

const CONFIG = {
  nodeName: "a",
  discover: "",
  bind: { host: "127.0.0.11", port: 20001 },
  advertise: undefined,
  rpcAddr: "127.0.0.1:20101",
  httpAddr: "",
  dnsAddr: "",
  snapshotPath: "",
  profile: "local",
  disableCompression: false,
} as const;

Deno.test("bannerText() is the same text as the banner of HashiCorp's agents", () => {
  equal(
    bannerText({ ...CONFIG, advertise: { host: "127.0.0.77", port: 7946 } }, false),
    "==> Serf agent running!\n" +
      "                      Node name: 'a'\n" +
      "                      Bind addr: '127.0.0.11:20001'\n" +
      "    Advertise addr: '127.0.0.77:7946'\n" +
      "                       RPC addr: '127.0.0.1:20101'\n" +
      "                      Encrypted: false\n" +
      "                       Snapshot: false\n" +
      "                        Profile: local\n" +
      "    Message Compression Enabled: true\n",
  );
});

Deno.test("bannerText() shows IPv6 in brackets, and an empty host", () => {
  const config = { ...CONFIG, bind: { host: "::1", port: 0 }, snapshotPath: "/s", disableCompression: true };
  const text = bannerText(config, true);
  equal(text.includes("Snapshot: true\n"), true);
  const found = bannerText({ ...config, discover: "clu" }, false);
  equal(
    found.endsWith("    Message Compression Enabled: false\n                   mDNS cluster: clu\n"),
    true,
  );
  equal(text.includes("Bind addr: '[::1]:0'\n"), true);
  equal(text.includes("Advertise"), false);
  equal(text.includes("Encrypted: true\n"), true);
  equal(text.includes("Compression Enabled: false\n"), true);
  equal(
    bannerText({ ...CONFIG, bind: { host: "", port: 7999 } }, false).includes("Bind addr: ':7999'\n"),
    true,
  );
});

Deno.test("SignalWatch returns signals one after another", async () => {
  const platform = new FakePlatform();
  const watch = new SignalWatch(platform);
  const first = watch.next();
  platform.signal("SIGHUP");
  platform.signal("SIGINT");
  platform.signal("SIGTERM");
  deepEqual([await first, await watch.next(), await watch.next()], ["SIGHUP", "SIGINT", "SIGTERM"]);
  deepEqual(SIGNAL_TEXTS, { SIGINT: "interrupt", SIGTERM: "terminated", SIGHUP: "hangup" });
});

Deno.test("SignalWatch returns a signal once, even if it arrived several times since the previous call of next()", async () => {
  const platform = new FakePlatform();
  const watch = new SignalWatch(platform);
  const first = watch.next();
  platform.signal("SIGHUP");
  equal(await first, "SIGHUP");
  // During a reload, which can take seconds, repeated SIGHUPs must not replace a SIGTERM.
  for (let i = 0; i < 10; i++) {
    platform.signal("SIGHUP");
    platform.simClock.runFor(200);
  }
  platform.signal("SIGTERM");
  deepEqual([await watch.next(), await watch.next()], ["SIGHUP", "SIGTERM"]);
  let another = false;
  void watch.next().then(() => another = true);
  await settle();
  equal(another, false);
});

Deno.test("SignalWatch never ignores a second SIGHUP, because a file can have changed since the first", async () => {
  const platform = new FakePlatform();
  const watch = new SignalWatch(platform);
  platform.signal("SIGHUP");
  equal(await watch.next(), "SIGHUP");
  const second = watch.next();
  platform.signal("SIGHUP");
  equal(await second, "SIGHUP");
});

Deno.test("SignalWatch ignores a repeated SIGINT within a tenth of a second", async () => {
  const platform = new FakePlatform();
  const watch = new SignalWatch(platform);
  const heard: string[] = [];
  const listen = () =>
    void watch.next().then((name) => {
      heard.push(`${name} ${platform.clock.nowMs()}`);
      listen();
    });
  listen();
  for (
    const [afterMs, name] of [[0, "SIGINT"], [2, "SIGINT"], [50, "SIGTERM"], [0, "SIGINT"], [
      100,
      "SIGINT",
    ]] as const
  ) {
    platform.simClock.runFor(afterMs);
    platform.signal(name);
    await settle();
  }
  deepEqual(heard, ["SIGINT 0", "SIGTERM 52", "SIGINT 52", "SIGINT 152"]);
});
