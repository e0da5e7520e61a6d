/** Which certificates an HTTPS check trusts, and that none of them stops the agent. CI runs this on each runtime. */
import type { ServiceCheck } from "../../lib/report/service_checks.ts";
import { runtimeVersion } from "../../scripts/check/runtime_version.ts";
import { commandAt, eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { isScript } from "../lab/binaries.ts";
import { equal, match, ok } from "../support/assert.ts";
import { type Certificate, Certificates, testWithAuthorities } from "../support/certificates.ts";
import { RunningChild } from "../support/running_child.ts";
import { asVersion1, withTrailingByte } from "../support/v1_certificates.ts";

interface Case {
  readonly server: Certificate;
  /** What the server sends after its own certificate. */
  readonly chain?: string;
  /** The content of `tls_ca_file`. */
  readonly trusted: string;
  readonly skipsVerify?: boolean;
}

/** Deno 2.4 fails every check whose `tls_ca_file` has a certificate that lost a line. */
function refusesLostLines(ours: string): boolean {
  return !isScript(ours) && runtimeVersion(Deno.readFileSync(ours)).startsWith("2.4.");
}

function withoutLine({ pem }: Certificate): string {
  return pem.split("\n").toSpliced(3, 1).join("\n");
}

/** Starts an HTTPS server. @returns its port. */
type Serve = (served: Case, servers: AsyncDisposableStack) => number | Promise<number>;

const serveWithDeno: Serve = ({ server, chain = "" }, servers) => {
  const options = {
    hostname: "127.0.0.1",
    port: 0,
    onListen() {},
    cert: server.pem + chain,
    key: server.key,
  };
  return servers.use(Deno.serve(options, () => new Response("fine"))).addr.port;
};

/** For X.509 v1 certificates, which Deno's server refuses. Sends no chain. */
const serveWithOpenssl: Serve = async ({ server: { path, keyPath } }, servers) => {
  const args = ["openssl", "s_server", "-www", "-accept", "127.0.0.1:0", "-cert", path, "-key", keyPath];
  const child = new RunningChild("/usr/bin/env", args, "/");
  servers.defer(() => child.kill());
  return Number(
    await eventually("it listens", PATIENCE_MS, () => /^ACCEPT .*:(\d+)\n/m.exec(child.stdout)?.[1]),
  );
};

/** Reloads an agent into one check for each case. @returns the reasons for the failures, or "" for a check that passed. */
async function reasonsOf<Name extends string>(
  ours: string,
  { directory }: Certificates,
  cases: Record<Name, Case>,
  serve = serveWithDeno,
): Promise<Record<Name, string>> {
  await using servers = new AsyncDisposableStack();
  const checks = await Promise.all(
    Object.entries<Case>(cases).map(async ([name, each]) => {
      const { trusted, skipsVerify } = each;
      const port = await serve(each, servers);
      Deno.writeTextFileSync(`${directory}/${name}.trusted`, trusted);
      return {
        tags: { [name]: "" },
        http: `https://localhost:${port}/`,
        tls_ca_file: `${directory}/${name}.trusted`,
        tls_skip_verify: skipsVerify ?? false,
        interval: "1h",
        timeout: "1m",
      };
    }),
  );
  const [path, reasons] = [`${directory}/agent.json`, {} as Record<Name, string>];
  await Deno.writeTextFile(path, "{}");
  await withAgents(async (start) => {
    const agent = await start({
      binary: ours,
      name: "a",
      host: "127.0.39.9",
      args: ["-config-file", path],
    });
    await Deno.writeTextFile(path, JSON.stringify({ checks }));
    await commandAt(ours, agent, "reload");
    const results: ServiceCheck[] = await eventually("all results", PATIENCE_MS, async () => {
      const { serviceChecks } = JSON.parse(await commandAt(ours, agent, "status", "-format=json"));
      return serviceChecks.every(({ runs }: ServiceCheck) => runs > 0) && serviceChecks;
    }, 250);
    equal(results.length, checks.length);
    for (const { name, reason } of results) reasons[name as Name] = reason;
    match(await commandAt(ours, agent, "members"), /alive/);
    ok(!agent.output.includes("internal error"));
  });
  return reasons;
}

testWithAuthorities("e2e: the agent survives a damaged certificate in tls_ca_file", async (ours) => {
  using made = new Certificates();
  const [root, other] = [await made.authority("root"), await made.authority("other")];
  const server = await made.server({ issuer: root });
  const { lostLine, ...others } = await reasonsOf(ours, made, {
    lostLine: { server, trusted: root.pem + withoutLine(other) },
    commented: { server, trusted: root.pem + other.pem.replace(/^(?=.)/gm, "# ") },
    indented: { server, trusted: root.pem + other.pem.replace(/^(?=.)/gm, "  ") },
    carriageReturns: { server, trusted: root.pem + other.pem.replaceAll("\n", "\r") },
  });
  match(lostLine, refusesLostLines(ours) ? /^TLS: / : /^$/);
  for (const [name, reason] of Object.entries(others)) equal(reason, "", name);
});

testWithAuthorities("e2e: an HTTPS check passes with two roots that signed each other", async (ours) => {
  using made = new Certificates();
  const [old, young] = [await made.authority("old"), await made.authority("young")];
  const crossed = [
    await made.authority("old", { keyOf: old, issuer: young }),
    await made.authority("young", { keyOf: young, issuer: old }),
  ];
  const trusted = [...crossed, old, young].map(({ pem }) => pem).join("");
  const { web } = await reasonsOf(ours, made, {
    web: { server: await made.server({ issuer: old }), trusted },
  });
  equal(web, "");
});

testWithAuthorities(
  "e2e: an HTTPS check passes although the server also sends a damaged certificate",
  async (ours) => {
    using made = new Certificates();
    const root = await made.authority("root");
    const server = await made.server({ issuer: root });
    for (const skipsVerify of [false, true]) {
      const web = { server, chain: withoutLine(root), trusted: root.pem, skipsVerify };
      equal((await reasonsOf(ours, made, { web })).web, "");
    }
  },
);

testWithAuthorities(
  "e2e: the agent survives a quotation mark in a certificate's alternative name",
  async (ours) => {
    using made = new Certificates();
    const root = await made.authority("root");
    const server = await made.server({ issuer: root }, 'DNS:localhost,URI:a\\"b');
    const skipped = await reasonsOf(ours, made, { web: { server, trusted: root.pem, skipsVerify: true } });
    equal(skipped.web, "");
    const { rightName, wrongName } = await reasonsOf(ours, made, {
      rightName: { server, trusted: root.pem },
      wrongName: { server: await made.server({ issuer: root }, 'DNS:other,URI:a\\"b'), trusted: root.pem },
    });
    // Deno 2.9 cannot read the names, so even the right one fails there.
    match(rightName, /^$|^TLS: Invalid alt name format/);
    match(wrongName, /^TLS: /);
  },
);

for (const place of ["nowhere", "in tls_ca_file", "in the server's chain"]) {
  testWithAuthorities(
    `e2e: an HTTPS check verifies issuer, name and dates, with a damaged certificate ${place}`,
    async (ours) => {
      using made = new Certificates();
      const root = await made.authority("root");
      const middle = await made.authority("middle", { issuer: root });
      const damaged = withoutLine(await made.authority("other"));
      const trusted = root.pem + (place === "in tls_ca_file" ? damaged : "");
      const chain = place === "in the server's chain" ? damaged : "";
      const issuedBy = async (issuer: Certificate) => ({
        server: await made.server({ issuer }),
        chain,
        trusted,
      });
      const reasons = await reasonsOf(ours, made, {
        direct: await issuedBy(root),
        intermediate: { ...await issuedBy(middle), chain: middle.pem + chain },
        missingIntermediate: await issuedBy(middle),
        unknownAuthority: await issuedBy(await made.authority("unknown")),
        impostor: await issuedBy(await made.authority("root")),
        wrongName: { server: await made.server({ issuer: root }, "DNS:other"), chain, trusted },
        expired: { server: await made.server({ issuer: root, isExpired: true }), chain, trusted },
      });
      if (place === "in tls_ca_file" && refusesLostLines(ours)) {
        for (const [name, reason] of Object.entries(reasons)) match(reason, /^TLS: /, name);
        return;
      }
      const { direct, intermediate, ...refused } = reasons;
      equal(direct, "");
      equal(intermediate, "");
      for (const [name, reason] of Object.entries(refused)) match(reason, /^TLS: .*certificate/, name);
      match(reasons.wrongName, /not valid for name|does not match/);
      match(reasons.expired, /expired/);
    },
  );
}

/** The version of Deno in an agent, such as `[2, 9, 10]`. Unlike `runtimeVersion`, this also works for a script. */
async function denoOf(ours: string): Promise<number[]> {
  let info = "";
  await withAgents(async (start) => {
    info = await commandAt(ours, await start({ binary: ours, name: "a", host: "127.0.39.9" }), "info");
  });
  return /version = deno (\d+)\.(\d+)\.(\d+)/.exec(info)!.slice(1).map(Number);
}

testWithAuthorities("e2e: an HTTPS check accepts no forged or expired X.509 v1 certificate", async (ours) => {
  using made = new Certificates();
  const root = await made.authority("root");
  const issuedBy = async (issuer: Certificate, isExpired = false) => ({
    server: asVersion1(await made.server({ issuer, isExpired }), issuer),
    trusted: root.pem,
  });
  const cases = {
    ordinary: await issuedBy(root),
    forged: await issuedBy(await made.authority("root")),
    expired: await issuedBy(root, true),
  };
  const reasons = await reasonsOf(ours, made, cases, serveWithOpenssl);
  const [major, minor] = await denoOf(ours);
  if (major === 2 && minor === 4) {
    for (const reason of Object.values(reasons)) match(reason, /^TLS: .*UnsupportedCertVersion/);
  } else {
    equal(reasons.ordinary, "");
    match(reasons.forged, /^TLS: .*certificate/);
    match(reasons.expired, /^TLS: .*expired/);
  }
});

testWithAuthorities(
  "e2e: an HTTPS check accepts no forgery behind a v1 or malformed intermediate certificate",
  async (ours) => {
    using made = new Certificates();
    const root = await made.authority("root");
    const fakeRoot = await made.authority("root");
    const middle = await made.authority("middle", { issuer: fakeRoot });
    const server = await made.server({ issuer: middle });
    const reasons = await reasonsOf(ours, made, {
      malformed: { server, chain: withTrailingByte(middle).pem, trusted: root.pem },
      version1: { server, chain: asVersion1(middle, fakeRoot).pem, trusted: root.pem },
    });
    for (const [name, reason] of Object.entries(reasons)) match(reason, /^TLS: /, name);
  },
);

testWithAuthorities(
  "e2e: an HTTPS check accepts each kind of signature that the runtime supports",
  async (ours) => {
    using made = new Certificates();
    const oldName = await made.authority("M\u00fcller", { stringMask: "default" });
    const signedWith = async (keyType: string, signing: string) => {
      const root = await made.authority("root", { keyType });
      return { server: await made.server({ issuer: root, signing }), trusted: root.pem };
    };
    const reasons = await reasonsOf(ours, made, {
      rsa: await signedWith("rsa:2048", "-md sha512"),
      pss: await signedWith("rsa:2048", "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest"),
      // Two primes of that size can take minutes to find on a loaded machine.
      long: await signedWith("rsa:4160 -pkeyopt rsa_keygen_primes:4", ""),
      p256: await signedWith("ec -pkeyopt group:P-256", "-md sha384"),
      p384: await signedWith("ec -pkeyopt group:P-384", "-md sha256"),
      ed25519: await signedWith("ed25519", ""),
      oldName: { server: await made.server({ issuer: oldName }), trusted: oldName.pem },
    });
    for (const [name, reason] of Object.entries(reasons)) equal(reason, "", name);
  },
);
