/** Which certificates an HTTPS check trusts, and that none of them stops the agent. CI runs this on both runtimes. */
import type { ServiceCheck } from "../../lib/report/service_checks.ts";
import { runtimeVersion } from "../../scripts/check/runtime_version.ts";
import { commandAt, eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { isScript, testOurs } from "../lab/binaries.ts";
import { equal, match, ok } from "../support/assert.ts";
import { type Certificate, Certificates } from "../support/certificates.ts";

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

/** Reloads an agent into one check for each case. @returns the reasons for the failures, or "" for a check that passed. */
async function reasonsOf<Name extends string>(
  ours: string,
  { directory }: Certificates,
  cases: Record<Name, Case>,
): Promise<Record<Name, string>> {
  await using servers = new AsyncDisposableStack();
  const checks = Object.entries<Case>(cases).map(([name, { server, chain = "", trusted, skipsVerify }]) => {
    const options = {
      hostname: "127.0.0.1",
      port: 0,
      onListen() {},
      cert: server.pem + chain,
      key: server.key,
    };
    const { addr } = servers.use(Deno.serve(options, () => new Response("fine")));
    Deno.writeTextFileSync(`${directory}/${name}.trusted`, trusted);
    return {
      tags: { [name]: "" },
      http: `https://localhost:${addr.port}/`,
      tls_ca_file: `${directory}/${name}.trusted`,
      tls_skip_verify: skipsVerify ?? false,
      interval: "1h",
      timeout: "1m",
    };
  });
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

testOurs("e2e: the agent survives a damaged certificate in tls_ca_file", async (ours) => {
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

testOurs("e2e: an HTTPS check passes with two roots that signed each other", async (ours) => {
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

testOurs("e2e: an HTTPS check passes although the server also sends a damaged certificate", async (ours) => {
  using made = new Certificates();
  const root = await made.authority("root");
  const server = await made.server({ issuer: root });
  for (const skipsVerify of [false, true]) {
    const web = { server, chain: withoutLine(root), trusted: root.pem, skipsVerify };
    equal((await reasonsOf(ours, made, { web })).web, "");
  }
});

testOurs("e2e: the agent survives a quotation mark in a certificate's alternative name", async (ours) => {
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
});

for (const place of ["nowhere", "in tls_ca_file", "in the server's chain"]) {
  testOurs(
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
