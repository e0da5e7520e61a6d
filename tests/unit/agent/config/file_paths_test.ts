import { equal, match, throws } from "../../../support/assert.ts";
import { readSettings } from "../../../../lib/agent/config/config_validate.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

Deno.test("readSettings() rejects a history_path that is the same file as snapshot_path", () => {
  const read = (historyPath: string, snapshotPath: string) =>
    readSettings({ historyPath, snapshotPath }, new FakePlatform({}), () => {});
  throws(() => read("s", "/s"), /^ConfigError: history_path and snapshot_path must be different files$/);
  equal(read("/a/h", "/a/s").historyPath, "/a/h");
  equal(read("", "").historyPath, "");
});

Deno.test("readSettings() warns of a snapshot that is also the tags file or the keyring file", () => {
  const noticesOf = (files: object) => {
    const notices: string[] = [];
    readSettings({ snapshotPath: "/s", ...files }, new FakePlatform({}), (text) => notices.push(text));
    return notices.join("\n");
  };
  match(noticesOf({ tagsFile: "s" }), /^Warning: tags_file and snapshot_path point to the same file/);
  match(noticesOf({ keyringFile: "s" }), /^Warning: keyring_file and snapshot_path point to the same file/);
  equal(noticesOf({ tagsFile: "t", keyringFile: "k" }), "");
});
