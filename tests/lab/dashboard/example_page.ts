/** Builds the dashboard from its sources, and serves it with a cluster in memory. */
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { stop } from "esbuild";
import { HttpServer } from "../../../lib/http/http_server.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { dashboard } from "../../../scripts/build/executable/dashboard.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { exampleCluster, exampleFindings, ExampleSource } from "./example_cluster.ts";

/** A served page. */
export interface ExamplePage {
  readonly url: string;
  readonly html: string;
  readonly source: ExampleSource;
}

/** Serves the page while `use` runs. @param size the number of members. */
export async function withExamplePage(
  size: number,
  use: (page: ExamplePage) => Promise<void>,
): Promise<void> {
  const directory = await Deno.makeTempDir();
  const html = await dashboard(ROOT, directory).finally(stop);
  await Deno.remove(directory, { recursive: true });
  const example = exampleCluster(size, Date.now());
  const findings = exampleFindings(example.report);
  const source = new ExampleSource({ ...example, diagnosis: { ...example.diagnosis, findings } });
  const readDashboard = () => Promise.resolve(new TextEncoder().encode(html));
  const server = await HttpServer.start(source, { ...createPlatform(), readDashboard }, {
    host: "127.0.73.40",
    port: 0,
    access: AccessTokens.of(""),
    names: [],
  });
  try {
    await use({ url: `${server.url}/ui/`, html, source });
  } finally {
    server.close();
  }
}
