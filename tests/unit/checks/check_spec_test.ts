/** The configuration of checks, as `serf validate` and a start see it. */
import { deepEqual, equal, match, rejects, throws } from "../../support/assert.ts";
import { parseChecks } from "../../../lib/checks/check_spec.ts";
import { checkFiles, findingText } from "../../../lib/daemon/validate/config_faults.ts";
import { Host, WEB } from "./host.ts";

async function validate(config: object, files: Record<string, string> = {}): Promise<string> {
  const host = new Host({ files: { ...files, "/c.json": JSON.stringify(config, null, 1) } });
  return (await checkFiles(["/c.json"], host)).findings.map(findingText).join("\n");
}

Deno.test("serf validate says what is wrong with a check", async () => {
  const tags = { web: "80" };
  const cases: readonly (readonly [unknown, RegExp])[] = [
    ["curl localhost", /checks\[0\]: must be an object/],
    [{ tcp: ":80" }, /'tags' is missing/],
    [{ tags: { web: 80 }, tcp: ":80" }, /'tags' must be an object of strings/],
    [{ tags }, /exactly one of 'http', 'tcp' and 'command'/],
    [{ tags, tcp: ":80", HTTP: "http://127.0.0.1/" }, /exactly one of/],
    [
      { tags, http: "localhost:80/secret" },
      /'http' must be a URL such as "http:\/\/127.0.0.1:8080\/health"$/,
    ],
    [{ tags, tcp: "localhost" }, /'tcp' must be an address/],
    [{ tags, tcp: "tcp://localhost:80" }, /'tcp' must be an address/],
    [{ tags, command: " " }, /'command' must be a string/],
    [{ ...WEB, intervall: "1s" }, /unknown key 'intervall'. Did you mean 'interval'\?/],
    [{ ...WEB, interval: "25h" }, /'interval' must be a duration such as "1s", from 100ms to 24h/],
    [{ ...WEB, interval: 5 }, /'interval' must be a duration with a unit. Write "5s"/],
    [{ ...WEB, interval: "30" }, /a duration with a unit. Write "30s"/],
    [{ ...WEB, weight: 0 }, /'weight' must be an integer from 1 to 255/],
    [{ ...WEB, headers: { A: "b" } }, /'headers' needs 'http'/],
    [
      { tags, http: "http://a/", headers: { A: "secret\r\nB: c" } },
      /must be an object with one line of text for 'A'$/,
    ],
    [
      { tags, http: "http://a/", headers: { "A: b": "c" } },
      /'headers' must be an object of valid header names/,
    ],
    [{ tags, http: "http://a/", tls_server_name: "a" }, /need a URL that begins with https/],
    [{ tags, http: "https://a/", tls_ca_file: "/ca.pem" }, /'tls_ca_file': .*ca.pem.*no such file/],
    [{ tags, http: "https://a/", tls_ca_file: "/c.json" }, /contains no PEM certificate/],
    [{ tags, http: "http:///health" }, /warning: checks\[0\]: the URL has no host/],
    ...["8080 ", ":8080", "8080/tcp", "127.0.0.1:8080", "08080", "8080,8081"].map((web) =>
      [
        { ...WEB, tags: { web } },
        /warning: .* is not a port, so it gets no SRV record. Write '8080'$/,
      ] as const
    ),
    [{ ...WEB, timeout: "0s" }, /'timeout' must be a duration/],
    [{ ...WEB, threshold: 1.5 }, /'threshold' must be an integer/],
    [{ ...WEB, tls_skip_verify: true }, /'tls_skip_verify' needs 'http'/],
  ];
  for (const [check, fault] of cases) match(await validate({ checks: [check] }), fault);
  match(await validate({ checks: WEB }), /checks: must be a list\. Write it as \[\{"tags"/);
  equal(await validate({ checks: [WEB, { tags: { db: "" }, TCP: "[::1]:80", http: null }] }), "");
});

Deno.test("serf validate advises percent-encoding a password in a refused URL, and never shows the password", async () => {
  const validateUrl = (special: string) =>
    validate({ checks: [{ tags: { web: "80" }, http: `http://me:hunter${special}two@localhost/` }] });
  for (const special of ["/", "#", "?"]) {
    const text = await validateUrl(special);
    match(text, /must be a URL such as "\S+"\. Special characters in a password must be percent-encoded/);
    equal(/hunter|two/.test(text), false, text);
    equal(await validateUrl(encodeURIComponent(special)), "");
  }
});

Deno.test("serf validate mentions the password only if the password makes a URL invalid", async () => {
  const validateUrl = (http: string) => validate({ checks: [{ tags: { web: "80" }, http }] });
  const otherFaults = [
    "me:pw@localhost/",
    "me:p/w@localhost/",
    "ftp://me:pw@localhost/",
    "http://me:pw@localhost:${PORT}/",
    "http://me:pw@localhost:0/",
    "http://me:pw@local host/",
    "http://me:pw@localhost:${WEB}/users/a@b",
    "http://localhost:$PORT/?mail=a@b.example",
    "http://localhost:<port>/@me",
    "http://localhost:80800/@me",
  ];
  for (const url of otherFaults) match(await validateUrl(url), /must be a URL such as "\S+"$/, url);
  const passwords = ["p:w/x@y", "$ecret#", "123456?", "p\\w", "Support#1", "Portal/1", "ab:/c"];
  for (const user of ["me@b.example:p/w", ...passwords.map((password) => `me:${password}`)]) {
    match(await validateUrl(`HTTPS://${user}@localhost:8443/`), /must be percent-encoded/, user);
  }
});

Deno.test("serf validate rejects checks whose tags are too large together, or whose tags or names conflict", async () => {
  const long = (key: string) => ({ ...WEB, tags: { [key]: "x".repeat(200) } });
  match(
    await validate({ tags: long("a").tags, checks: [long("b"), long("c")] }),
    /^\/c.json:13: checks\[1\]: The tags take 617 bytes including the health check tags, but the limit is 512/,
  );
  const clash = /checks\[0\]: The tag 'web' belongs to the check 'web', but is also in/;
  match(await validate({ tags: WEB.tags, checks: [WEB] }), clash);
  match(await validate({ tags_file: "/t", checks: [WEB] }, { "/t": '{"web": "1"}' }), clash);
  match(
    await validate({ checks: [WEB, { ...WEB, tags: { web: "yes" } }] }),
    /the tag 'web' with different values/,
  );
  match(
    await validate({ checks: [{ ...WEB, name: "x" }, { ...WEB, name: "x" }] }),
    /Two checks have the name 'x'/,
  );
  await rejects(new Host().start({ checks: Array(65).fill(WEB) }), /at most 64 checks/);
});

Deno.test("A check without a name is named after its tags", () => {
  const specs = parseChecks(
    [WEB, WEB, { ...WEB, name: "web #2" }, { ...WEB, tags: { a: "", b: "" } }],
    new Host().files,
  );
  deepEqual(specs.map(({ name }) => name), ["web", "web #3", "web #2", "a,b"]);
});

Deno.test("serf validate reports handlers that depend on a check, tags that leave no room for service states, and a bad dns_addr", async () => {
  const handler = { command: "true", events: ["user:repair"], tags: { web: "8080" } };
  match(
    await validate({ checks: [WEB], event_handlers: [handler] }),
    /does not run while that check is failing/,
  );
  equal(await validate({ checks: [WEB], event_handlers: [{ ...handler, once: true }] }), "");
  equal(await validate({ checks: [WEB, { ...WEB, tags: { web: "8081", version: "1.2" } }] }), "");
  match(
    await validate({ checks: [WEB], tags: { x: "x".repeat(494) } }),
    /warning: .*tags leave no room for service states/,
  );
  match(await validate({ dns_addr: "8600" }), /Write it as "127.0.0.1:8600"$/);
  match(await validate({ dns_addr: ":7946" }), /Invalid DNS address: port 7946 is already used for gossip/);
  equal(await validate({ bind: "10.1.0.1", dns_addr: ":7946" }), "");
});

const HTTPS = { tags: { web: "443" }, http: "https://127.0.0.1/" };

Deno.test("A check with an empty, oversized or mistyped value is refused, and the error names the key", () => {
  const invalid = {
    tags: [{}, "web", { "": "80" }, { web: "80", db: 5432 }],
    http: [["http://a/"], "ftp://a/http://b", "http://a:0/"],
    tcp: [80, "a b:80"],
    command: [1],
    explain: [1, " "],
    name: [["a"], "x".repeat(65)],
    headers: [{ A: 1 }, { Connection: "close" }],
    tls_server_name: [1, "a b"],
    tls_ca_file: [1, ""],
  };
  for (const [key, values] of Object.entries(invalid)) {
    for (const value of values) {
      throws(
        () => parseChecks([{ ...HTTPS, [key]: value }], {}),
        new RegExp(`'${key}' must be`),
        `${key}: ${JSON.stringify(value)}`,
      );
    }
  }
});
