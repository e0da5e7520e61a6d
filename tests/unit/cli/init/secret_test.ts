import type { Invitation } from "../../../../lib/agent/invitation.ts";
import { decodeSecret, encodeSecret, hasWholeSecret } from "../../../../lib/cli/init/secret.ts";
import { deepEqual, equal, throws } from "../../../support/assert.ts";

const INVITATION: Invitation = {
  key: "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
  profile: "wan",
  label: 'Z\u00fcrich "1"',
  addresses: ["10.0.0.1:7946", "[fd00::2]:8000"],
};
/** People keep secrets in their scripts, so later versions must read this text. */
const SECRET =
  "serf1:WyJBQUVDQXdRRkJnY0lDUW9MREEwT0R4QVJFaE1VRlJZWEdCa2FHeHdkSGg4PSIsIndhbiIsIlrDvHJpY2ggXCIxXCIiLCIxMC4wLjAuMTo3OTQ2IiwiW2ZkMDA6OjJdOjgwMDAiXQ==:605f8cdc";

Deno.test("a join secret contains the key, the profile, the label and the addresses", () => {
  equal(encodeSecret(INVITATION), SECRET);
  deepEqual(decodeSecret(SECRET), INVITATION);
});

Deno.test("a join secret is accepted with quotes, surrounding text and line breaks", () => {
  const wrapped = SECRET.replace(/.{40}/g, "$&\r\n  ");
  for (const text of [` ${SECRET}\r`, `"${SECRET}"`, `Paste this:\n${SECRET}\nadded later\n`, wrapped]) {
    deepEqual(decodeSecret(text), INVITATION, text);
  }
});

Deno.test("a join secret is rejected if it is truncated, or if any character is missing or changed", () => {
  for (let at = 0; at < SECRET.length; at++) {
    const before = SECRET.slice(0, at);
    const after = SECRET.slice(at + 1);
    const other = SECRET[at] === "2" ? "3" : "2";
    for (const text of [before, after, before + after, before + other + after]) {
      throws(() => decodeSecret(text), { name: "CommandFailure" }, text);
    }
  }
});

Deno.test("a join secret is rejected if it has no address or comes from a newer version", () => {
  throws(() => decodeSecret(encodeSecret({ ...INVITATION, addresses: [] })), /incomplete or damaged/);
  throws(() => decodeSecret(SECRET.replace("serf1", "serf4")), /newer version/);
});

Deno.test("a join secret carries -access=group, which cannot be removed by editing its version digit", () => {
  const restricted = { ...INVITATION, isRestricted: true };
  const secret = encodeSecret(restricted);
  equal(secret, SECRET.replace("serf1", "serf2").replace("605f8cdc", "dd65ee12"));
  deepEqual(decodeSecret(secret), restricted);
  throws(() => decodeSecret(secret.replace("serf2", "serf1")), /incomplete or damaged/);
});

Deno.test("a join secret is found in JSON, in Markdown, in a quoted email, and after host names such as serf1", () => {
  const texts = [
    `serf1: ok\nserf3: ${JSON.stringify({ stdout: `paste this secret:\n${SECRET}` })}`,
    JSON.stringify(JSON.stringify(SECRET.replace(/.{40}/g, "$&\r\n"))),
    `_${SECRET}_`,
    `> > ${SECRET.replace(/.{3}/g, "$&\n> > ")}`,
    `${SECRET.slice(0, 60)}...\n${SECRET}\n${encodeSecret({ ...INVITATION, label: "second" })}`,
  ];
  for (const text of texts) {
    equal(hasWholeSecret(text), true, text);
    deepEqual(decodeSecret(text), INVITATION, text);
  }
  equal(hasWholeSecret(`${SECRET.slice(0, -1)}\n`), false);
});

Deno.test("a join secret carries the cluster's name and port, and is rejected if either is invalid", () => {
  for (const named of [{ cluster: "cache", port: 20_001 }, { cluster: "a_1", port: 1, isRestricted: true }]) {
    const secret = encodeSecret({ ...INVITATION, ...named });
    equal(secret.slice(0, 6), "serf3:");
    deepEqual(decodeSecret(secret), { ...INVITATION, ...named });
    throws(() => decodeSecret(secret.replace("serf3", "serf1")), /incomplete or damaged/);
  }
  for (
    const [cluster, port] of [["x/../../root", 1], ["", 1], ["cache", 0], ["cache", 65_536], ["cache", 1.5]]
  ) {
    throws(() => decodeSecret(encodeSecret({ ...INVITATION, cluster, port })), /incomplete or damaged/);
  }
});
