/** Copies of a valid certificate that no real server would send. These tests need `openssl`. */
import { Buffer } from "node:buffer";
import type { TLSSocket } from "node:tls";
import { verifyChain } from "../../lib/platform/net/tls_chain.ts";
import { rejects } from "../support/assert.ts";
import { Certificates } from "../support/certificates.ts";
import { derOf } from "../support/v1_certificates.ts";

Deno.test("e2e: a copied certificate with a damaged envelope is refused", {
  // The check uses parts of `X509Certificate` that Deno 2.4 lacks, and only Deno 2.9 needs it.
  ignore: !Deno.version.deno.startsWith("2.9."),
}, async () => {
  using made = new Certificates();
  const root = await made.authority("root");
  const server = await made.server({ issuer: root });
  const verify = (der: Buffer) => {
    const socket = { _handle: { getPeerCertificateChain: () => ({ certificates: [der] }) } };
    return verifyChain(socket as unknown as TLSSocket, root.pem, Date.UTC(2030, 0));
  };
  const der = derOf(server);
  await verify(der);
  const copies = [
    Buffer.concat([der, Buffer.of(0)]),
    Buffer.concat([Buffer.of(0x30, 0x83, 0), der.subarray(2)]),
    Buffer.concat([Buffer.from("0\n"), Buffer.from(server.pem)]),
  ];
  for (const copy of copies) await rejects(verify(copy), /malformed/);
});
