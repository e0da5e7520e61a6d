/**
 * Gives packaging/kubernetes.yaml to a real API server of Kubernetes. No pod runs: tests/e2e/pods_test.ts runs their agents.
 * `$KUBERNETES_BIN` is a directory with `kube-apiserver` and `etcd`.
 */
import { generateKeyPairSync } from "node:crypto";
import { equal, match } from "../support/assert.ts";
import { eventually } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const PROGRAMS = Deno.env.get("KUBERNETES_BIN");
const COLLECTIONS: Readonly<Record<string, string>> = {
  Namespace: "api/v1/namespaces",
  Service: "api/v1/namespaces/shop/services",
  ConfigMap: "api/v1/namespaces/shop/configmaps",
  StatefulSet: "apis/apps/v1/namespaces/shop/statefulsets",
};
/** The server warns of each pod template that its strictest security standard would refuse. */
const NAMESPACE = `apiVersion: v1
kind: Namespace
metadata: { name: shop, labels: { pod-security.kubernetes.io/warn: restricted } }`;

/** @returns the headers and the body of the answer. */
async function request(sandbox: Sandbox, path: string, options = ""): Promise<string> {
  const curl = sandbox.run(
    `curl -sSi --noproxy '*' --cacert certs/apiserver.crt -H 'Authorization: Bearer t0ken' ${options} 'https://127.0.0.1:6443/${path}'`,
  );
  await curl.ended(60_000);
  return curl.stdout;
}

function create(sandbox: Sandbox, yaml: string, query = ""): Promise<string> {
  const path = `${COLLECTIONS[/^kind: (\w+)/m.exec(yaml)![1]!]}?fieldValidation=Strict${query}`;
  return request(sandbox, path, `-H 'Content-Type: application/yaml' --data-binary ${quoted(yaml)}`);
}

async function startServer(sandbox: Sandbox): Promise<void> {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  sandbox.run(`exec ${PROGRAMS}/etcd --data-dir=/mnt/etcd --log-level=error`);
  const server = sandbox.run(`
    echo ${quoted(String(privateKey.export({ type: "pkcs1", format: "pem" })))} > key
    echo t0ken,admin,1,system:masters > tokens
    exec ${PROGRAMS}/kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=certs --token-auth-file=tokens \\
      --bind-address=127.0.0.1 --advertise-address=10.0.0.1 --endpoint-reconciler-type=none \\
      --service-cluster-ip-range=192.168.0.0/24 --service-account-issuer=test --service-account-key-file=key \\
      --service-account-signing-key-file=key`);
  await eventually(
    "the API server is ready",
    300_000,
    async () => / 200/.test((await request(sandbox, "readyz")).split("\n")[0]!),
    1_000,
  )
    .catch((error) => Promise.reject(new Error(`${error.message}\n${server.stdout.slice(-4_000)}`)));
}

Deno.test({
  name: "systems: a real API server accepts the manifest for Kubernetes without a warning",
  ignore: OURS === undefined || PROGRAMS === undefined || !CAN_SANDBOX,
  async fn() {
    await using sandbox = await Sandbox.create(OURS!);
    await startServer(sandbox);
    const objects = (await Deno.readTextFile(`${ROOT}/packaging/kubernetes.yaml`)).split("\n---\n");
    match(await create(sandbox, NAMESPACE), /^HTTP\S+ 201/);

    // The server does notice faults.
    const changed = (from: string, to: string) =>
      create(sandbox, objects.at(-1)!.replace(from, to), "&dryRun=All");
    match(await changed("readinessProbe", "readynessProbe"), /^HTTP\S+ 400.*unknown field/s);
    await eventually("a pod of root causes a warning", 60_000, async () => {
      return /^warning: .*runAsNonRoot/im.test(await changed("runAsNonRoot: true", "runAsNonRoot: false"));
    });

    for (const object of objects) {
      const answer = await create(sandbox, object);
      match(answer, /^HTTP\S+ 201/);
      equal(/^warning: .*/im.exec(answer)?.[0], undefined);
    }
  },
});
