/** Makes X.509 v3 certificates with `openssl`. */
import { runtimeVersion } from "../../scripts/check/runtime_version.ts";
import { runCommand } from "../lab/agents.ts";
import { isScript, OURS, testOurs } from "../lab/binaries.ts";
import { equal } from "./assert.ts";

/** Only `openssl ca` can set both dates in OpenSSL 3.0, and it needs this configuration. */
const CONFIGURATION = `[ca]
default_ca = test
[test]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
[policy]
commonName = supplied
`;

export interface Certificate {
  /** The path of the PEM file. */
  readonly path: string;
  readonly pem: string;
  readonly keyPath: string;
  readonly key: string;
}

interface Options {
  /** Without an issuer, the certificate is self-signed. */
  readonly issuer?: Certificate;
  /** Reuses the key of this certificate. */
  readonly keyOf?: Certificate;
  /** The certificate was valid for the year 2020. */
  readonly isExpired?: boolean;
  /** The value of OpenSSL's `-newkey`. */
  readonly keyType?: string;
  /** OpenSSL's `string_mask`, which selects the encoding of names. */
  readonly stringMask?: string;
  /** More flags for `openssl ca`. */
  readonly signing?: string;
}

/** Registers a test that needs our executable, and a runtime on which `tls_ca_file` works. */
export function testWithAuthorities(name: string, run: (ours: string) => Promise<void>): void {
  const version = OURS === undefined || isScript(OURS) ? "" : runtimeVersion(Deno.readFileSync(OURS));
  if (!/^2\.9\.[0-7]$/.test(version)) return testOurs(name, run);
  Deno.test.ignore(`${name} (skipped: tls_ca_file is refused on Deno ${version})`, () => {});
}

export class Certificates {
  readonly directory: string = Deno.makeTempDirSync();
  #count = 0;

  constructor() {
    Deno.writeTextFileSync(`${this.directory}/ca.cnf`, CONFIGURATION);
    Deno.writeTextFileSync(`${this.directory}/index`, "");
  }

  authority(name: string, options: Options = {}): Promise<Certificate> {
    return this.#issue(name, "basicConstraints=critical,CA:TRUE", options);
  }

  /** @param names the alternative names, in OpenSSL's syntax. */
  server(options: Options, names = "DNS:localhost"): Promise<Certificate> {
    return this.#issue("localhost", `basicConstraints=CA:FALSE\nsubjectAltName=${names}`, options);
  }

  async #issue(
    name: string,
    extensions: string,
    { issuer, keyOf, isExpired, keyType = "ec -pkeyopt group:P-256", signing = "", stringMask = "utf8only" }:
      Options,
  ): Promise<Certificate> {
    const path = `${this.directory}/${++this.#count}.pem`;
    const keyPath = keyOf?.keyPath ?? `${path}.key`;
    const key = keyOf ? `-key ${keyPath}` : `-newkey ${keyType} -nodes -keyout ${keyPath}`;
    const signer = issuer
      ? `-cert ${issuer.path} -keyfile ${issuer.keyPath}`
      : `-selfsign -keyfile ${keyPath}`;
    await Deno.writeTextFile(`${path}.ext`, extensions);
    await Deno.writeTextFile(`${path}.cnf`, `[req]\nstring_mask = ${stringMask}\ndistinguished_name = req\n`);
    const script = `openssl req -new -utf8 -config ${path}.cnf ${key} -subj /CN=${name} -out ${path}.csr &&
      openssl ca -batch -notext -config ca.cnf ${signer} ${signing} -extfile ${path}.ext -in ${path}.csr -out ${path} \
        -startdate 20200101000000Z -enddate ${isExpired ? 2021 : 2099}0101000000Z`;
    const { code, stderr } = await runCommand("/bin/sh", ["-c", script], { cwd: this.directory });
    equal(code, 0, stderr);
    return { path, pem: await Deno.readTextFile(path), keyPath, key: await Deno.readTextFile(keyPath) };
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.directory, { recursive: true });
  }
}
