import { looksLikeKey, looksLikeToken, withoutSecret } from "../../../lib/access/misplaced_secret.ts";
import { equal, ok } from "../../support/assert.ts";

const KEY = "/3Wk7CrclDDucRaDMtS6dqyMfEy1oD/9rz7ZQaRgj78=";

Deno.test("keys, tokens and passwords look like secrets, but ordinary paths don't", () => {
  const secrets = [
    KEY,
    `["${KEY}"]`,
    KEY.slice(0, 32),
    "hunter2",
    "S3cr3t/Pa55!word",
    "$uperS3cret99",
    "f".repeat(32),
    "serf2:Wy/x:0",
  ];
  for (const text of [...secrets, "0b1e7a52-6b0c-4d5e-9f3a-1c2d3e4f5a6b"]) ok(looksLikeToken(text), text);
  const paths = [
    "",
    "token",
    "rpc_auth",
    "key2",
    "Cluster1.key",
    "/etc/serf/keys/production/gossip",
    "$KEY_FILE",
  ];
  for (const text of [...paths, "/Users/Bob/serf/keys/production", "C:\\serf\\KEY"]) {
    ok(!looksLikeToken(text), text);
  }
});

Deno.test("only what can be a key looks like one", () => {
  for (const text of [KEY, KEY.slice(0, 32), "0123456789abcdef".repeat(4)]) ok(looksLikeKey(text), text);
  for (const text of ["/Users/JohnDoe/Projects/MySerf/key", "keyring2", "Keyring", "serf-key-1"]) {
    ok(!looksLikeKey(text), text);
  }
});

Deno.test("a join address is masked only if it can hold a secret", () => {
  equal(withoutSecret("tag_key=a provider=vsphere password=X"), "provider=vsphere <hidden>");
  equal(withoutSecret('"provider=aws password=X"'), "provider=aws <hidden>");
  equal(withoutSecret("user:X@10.0.0.1"), "<hidden>@10.0.0.1");
  equal(withoutSecret(KEY), "<hidden>");
  equal(withoutSecret("serf2:WyJ4Il0=:00000000"), "<hidden>");
  equal(withoutSecret("https://user:X@host"), "https://<hidden>@host");
  for (const address of ["serf1:7946", "WEBSERVERPRODUCTION0123456", "web 1/10.0.0.1", "[::1]:7946"]) {
    equal(withoutSecret(address), address);
  }
});
