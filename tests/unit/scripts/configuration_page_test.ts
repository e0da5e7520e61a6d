/**
 * The example in docs/configuration.md works. generated_docs_test.ts checks that this generated page is up to date, and
 * documents_test.ts checks its links.
 */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import { OPTION_ENTRIES } from "../../../lib/agent/config/config_layer.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import { GROUP_NOTES, OPTION_NOTES, OPTION_TEXTS } from "../../../scripts/build/docs/configuration_notes.ts";
import { configurationPage } from "../../../scripts/build/docs/configuration_page.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

const PAGE = configurationPage();

Deno.test("docs/configuration.md: the example file starts an agent, without a warning", async () => {
  const example = /```json\n([^]*?)```/.exec(PAGE)![1]!;
  const platform = new FakePlatform({
    files: { "/etc/serf/serf.json": example },
    interfaces: [{ interfaceName: "eth0", host: "10.1.0.1", prefixLength: 24 }],
  });
  const exit = runAgent({ configPaths: ["/etc/serf"] }, platform, new SignalWatch(platform));
  await pass(platform, 1_500);
  match(
    platform.output,
    /^==> Starting Serf agent\.\.\.\n==> Starting Serf agent RPC\.\.\.\n==> Serf agent running!\n/,
  );
  ok(platform.output.includes("Node name: 'web1'\n"), platform.output);
  platform.signal("SIGINT");
  equal(await inTime(platform, exit), 0);
});

Deno.test("docs/configuration.md: the list of options has every option, and each has an entry with a description", () => {
  const headings = Array.from(
    PAGE.matchAll(/^### `(.*)`\n\n[A-Z].*\.\n\n(?:.+\n\n)?Type: /gm),
    ([, name]) => name!,
  );
  const index = /^## Options\n\n([^]*?)\n\n/m.exec(PAGE)![1]!;
  const links = Array.from(
    index.matchAll(/\[`([^`]+)`\]\(#([^)]+)\)/g),
    ([, name, anchor]) => [name!, anchor!],
  );
  deepEqual(links, headings.map((name) => [name, name.toLowerCase().replace(/[^\w -]/g, "")]));
  deepEqual(headings, OPTION_ENTRIES.map(([, { key, flag }]) => key ?? `-${flag}`));
});

Deno.test("docs/configuration.md has every note", () => {
  for (const note of [GROUP_NOTES, OPTION_NOTES, OPTION_TEXTS].flatMap((texts) => Object.values(texts))) {
    ok(PAGE.includes(`\n\n${note}\n\n`), note);
  }
});

Deno.test("docs/configuration.md shows every fixed default, even if the option has a range", () => {
  for (const [, option] of OPTION_ENTRIES) {
    if (option.default === undefined) continue;
    const entry = PAGE.split(`### \`${option.key}\`\n`)[1]!;
    match(/^Type: .*/m.exec(entry)![0], / Default: `/);
  }
});
