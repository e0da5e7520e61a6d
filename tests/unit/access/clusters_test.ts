import {
  hasServiceUnit,
  isClusterName,
  namedClusters,
  runningClusters,
} from "../../../lib/access/clusters.ts";
import type { TokenHost } from "../../../lib/access/token_files.ts";
import { deepEqual, equal } from "../../support/assert.ts";

/** A host with these files, and with these entries in /etc. */
function hostWith(texts: Record<string, string>, entries: string[] = []): TokenHost {
  return {
    env: () => undefined,
    files: {
      absolutePath: (path: string) => path,
      stat: (path: string) => path in texts ? {} : undefined,
      readText: (path: string) => texts[path]!,
      listDirectory: () => entries.map((name) => ({ name })),
    },
  };
}

Deno.test("a cluster name has 1 to 32 characters, none of which is special in a path, a shell or a unit name", () => {
  for (const name of ["a", "0", "web_cache-2", "x".repeat(32)]) equal(isClusterName(name), true, name);
  for (const name of ["", "-a", "../a", "a/..", "a b", "a;b", "Cache", "a\n", "x".repeat(33)]) {
    equal(isClusterName(name), false, name);
  }
});

Deno.test("each directory /etc/serf@NAME is a cluster, which is running if its agent has published an address", () => {
  const host = hostWith(
    { "/run/serf@web/address": "127.0.0.1:7374\n", "/run/serf@db/address": "" },
    ["serf@web", "serf", "serf@db", "old-serf@mail", "serf@web.bak", "serf@cache"],
  );
  deepEqual(namedClusters(host), ["cache", "db", "web"]);
  deepEqual(runningClusters(host), ["web"]);
});

Deno.test("the service's unit is found wherever packages and installers put it, but only if systemd is running", () => {
  for (const root of ["/etc", "/usr/local/lib", "/usr/lib", "/lib"]) {
    const unit = { [`${root}/systemd/system/serf.service`]: "" };
    equal(hasServiceUnit(hostWith({ ...unit, "/run/systemd/system": "" })), true, root);
    equal(hasServiceUnit(hostWith(unit)), false, root);
  }
});
