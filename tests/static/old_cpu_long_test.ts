import { commandAt, withAgents } from "../lab/agents.ts";
import { STATIC } from "../lab/binaries.ts";
import { match } from "../support/assert.ts";
import { needing, program } from "../support/capabilities.ts";
import { inFolder } from "../support/installation.ts";
import { STATIC_BUILD } from "./bare_root.ts";

Deno.test(
  needing(
    [STATIC_BUILD, program("qemu-x86_64")],
    "a static agent joins a cluster on a CPU without SSE4 or AVX",
  ),
  () =>
    inFolder((folder) =>
      withAgents(async (start) => {
        const binary = `${folder}/serf`;
        await Deno.writeTextFile(binary, `#!/bin/sh\nexec qemu-x86_64 -cpu qemu64 ${STATIC} "$@"`, {
          mode: 0o755,
        });
        const key = `-encrypt=${btoa("sixteen bytes ok")}`;
        await start({ binary: STATIC!, name: "new", host: "127.17.3.1", args: [key] });
        const old = await start({ binary, name: "old", host: "127.17.3.2", args: [key, "-join=127.17.3.1"] });
        match(await commandAt(binary, old, "members"), /^new .* alive/m);
      })
    ),
);
