import { parse } from "yaml";
import { releaseNotes } from "../../../scripts/build/release_notes.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { deepEqual, equal, ok, throws } from "../../support/assert.ts";

const readWorkflow = (name: string) => parse(Deno.readTextFileSync(`${ROOT}/.github/workflows/${name}.yml`));

Deno.test("the release page says what Serf is, and shows one version's notes, with absolute links", () => {
  const changelog = `# Changelog
## 2.0.0-rc1 - unreleased
## 2.0.0 - 2030-01-01

### New
[a](docs/a.md#b), [c](#d), [e](https://example.org/e)

## 1.0.0 - 2029-01-01
Old`;
  const tag = "https://example.com/o/r/blob/v2.0.0";
  const [introduction, ...notes] = releaseNotes(changelog, "2.0.0", "https://example.com/o/r").split("\n\n");
  ok(introduction.startsWith("Serf is ") && introduction.includes(`](${tag}/docs/install.md)`), introduction);
  equal(
    notes.join("\n\n"),
    `### New\n[a](${tag}/docs/a.md#b), [c](${tag}/CHANGELOG.md#d), [e](https://example.org/e)`,
  );
  for (const version of ["2.0.0-rc1", "2.0"]) throws(() => releaseNotes(changelog, version, ""), /No notes/);
});

Deno.test("a manual run of the release workflow runs every job except the one that can publish", () => {
  const { on, permissions, jobs } = readWorkflow("release");
  const { publish, ...others } = jobs;
  ok("workflow_dispatch" in on);
  deepEqual(permissions, { contents: "read" });
  equal(publish.if, "github.event_name == 'push'");
  deepEqual(publish.needs, Object.keys(others));
  for (const job of Object.values(others)) {
    deepEqual([job.if, job.permissions], [undefined, undefined]);
    if (job.strategy) equal(job.strategy["fail-fast"], false);
  }
});

Deno.test("a release runs the full tier with a fixed seed, which survives sudo, and the nightly run with a new one", () => {
  equal(readWorkflow("release").jobs.full.with.seed, "1");
  const { on, jobs } = readWorkflow("nightly");
  equal(on.workflow_call.inputs.seed.default, "");
  const { run, env } = jobs.full.steps.at(-1);
  deepEqual(env, { TEST_SEED: "${{ inputs.seed }}" });
  ok(/^sudo env .*"TEST_SEED=\$TEST_SEED" .*--full$/.test(run), run);
});

Deno.test("every job of the release workflow that packs the runtime gets the notices, and requires them", () => {
  const { jobs } = readWorkflow("release");
  const denoOf = ({ steps }) => steps.find(({ uses }) => uses?.includes("setup-deno")).with["deno-version"];
  for (const job of [jobs.build, jobs.static]) {
    ok([job.needs].flat().includes("notices"));
    ok(job.steps.some((step) => step.with?.name === "notices" && step.with.path === "packaging"));
    equal(denoOf(job), denoOf(jobs.notices));
  }
  ok(jobs.build.steps.some(({ run }) => /task release .*--require-notices/.test(run)));
});
