/** In the documents, links, named files and named tasks exist. In the code, cited sections of the documents exist. */
import { deepEqual, ok } from "../support/assert.ts";
import { codeBlocks, DOCUMENTS, readDocument } from "../support/documents.ts";
import { ROOT } from "../../scripts/support/root.ts";

const texts = new Map(
  await Promise.all(DOCUMENTS.map(async (path) => [path, await readDocument(path)] as const)),
);

Deno.test("documents: every link leads to an existing file and heading", async () => {
  const broken: string[] = [];
  const pages = new Map([...texts, ["CHANGELOG.md", await readDocument("CHANGELOG.md")]]);
  for (const [path, text] of pages) {
    for (const [, target] of text.matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^https?:/.test(target!)) continue;
      const [file, anchor] = target!.split("#");
      const resolved = file === "" ? path : new URL(file!, `file:///${path}`).pathname.slice(1);
      const page = pages.get(resolved);
      const isFound = anchor === undefined ? await exists(resolved) : page && anchorsOf(page).has(anchor);
      if (!isFound) broken.push(`${path}: ${target}`);
    }
  }
  deepEqual(broken, []);
});

Deno.test("documents: the index links to every page of the manual", () => {
  const index = texts.get("docs/README.md")!;
  const pages = DOCUMENTS.filter((path) => path.startsWith("docs/") && path !== "docs/README.md");
  deepEqual(pages.filter((path) => !index.includes(`](${path.slice("docs/".length)})`)), []);
});

Deno.test("documents: the sections that messages name can still be found", () => {
  const named = {
    "access.md": "# Encrypt a running cluster",
    "apps.md": "# Run several workers",
  };
  for (const [page, text] of Object.entries(named)) ok(texts.get(`docs/${page}`)!.includes(text), page);
});

Deno.test("documents: a chapter that starts an agent on the default RPC port warns about a running agent", () => {
  // The quickstart says how to stop the service. The other two pages send nothing to the agent.
  const exempt = ["docs/quickstart.md", "docs/configuration.md", "docs/dashboard.md"];
  const unwarned: string[] = [];
  for (const [path, text] of texts) {
    for (const chapter of exempt.includes(path) ? [] : text.split(/^(?=## )/m)) {
      const startsAgent = codeBlocks(chapter).some(({ text }) =>
        /^(?:\(.*)?serf agent (?!.*-rpc-addr)/m.test(text)
      );
      const warns = chapter.replace(/\s+/g, " ").includes("machine without a running agent");
      if (startsAgent && !warns) unwarned.push(`${path}: ${chapter.split("\n")[0]}`);
    }
  }
  deepEqual(unwarned, []);
});

Deno.test("documents: every named file and task exists", async () => {
  const { tasks } = JSON.parse(await Deno.readTextFile(`${ROOT}/deno.json`));
  const missing: string[] = [];
  for (const [path, text] of texts) {
    for (const [, file] of text.matchAll(/`((?:lib|tests|scripts|packaging|docs|\.ci)\/[\w./-]*)`/g)) {
      if (!await exists(file!)) missing.push(`${path}: ${file}`);
    }
    for (const [, task] of text.matchAll(/\bdeno(?:@[\d.]+)? task ([a-z]+(?::[a-z]+)?)\b/g)) {
      if (!Object.hasOwn(tasks, task!)) missing.push(`${path}: deno task ${task}`);
    }
  }
  deepEqual(missing, []);
});

Deno.test("documents: each method in the architecture's paths is defined in a file of the same step", async () => {
  const [paths] = /^## The path of a failure[^]*?^## Member statuses/m.exec(
    texts.get("docs/reference/architecture.md")!,
  )!;
  const missing: string[] = [];
  let count = 0;
  for (const step of paths.split(/^(?:\d+\.|-|\*\*)/m)) {
    const files = Array.from(step.matchAll(/`(lib\/[\w/]+\.ts)`/g), ([, file]) => readDocument(file!));
    const source = (await Promise.all(files)).join("\n");
    for (const [, name] of step.matchAll(/`(#?\w+)\(\)`/g)) {
      count++;
      if (!new RegExp(`^(?:  |(?:export )?(?:async )?function )(?:async )?${name}\\(`, "m").test(source)) {
        missing.push(name!);
      }
    }
  }
  deepEqual(missing, []);
  ok(count > 50, `only ${count} methods found`);
});

Deno.test("documents: the maps of lib and tests have one row for each folder", () => {
  for (const top of ["lib", "tests"]) {
    const folders = [...Deno.readDirSync(`${ROOT}/${top}`)].filter(({ isDirectory }) => isDirectory);
    const [map] = texts.get(`${top}/README.md`)!.split("\n## CI steps\n");
    const rows = Array.from(map.matchAll(/^\| `(\w+)`/gm), ([, name]) => name);
    deepEqual(rows.sort(), folders.map(({ name }) => name).sort());
  }
});

Deno.test("documents: every section that the code cites exists", async () => {
  const sections = new Map(
    ["protocol.md", "interfaces.md"].map((name) => [name, sectionsOf(texts.get(`docs/reference/${name}`)!)]),
  );
  const broken: string[] = [];
  let count = 0;
  for (
    const file of [
      ...await sourcesIn("lib"),
      ...await sourcesIn("scripts"),
      ...await sourcesIn("tests"),
    ]
  ) {
    for (const [document, section] of citationsIn(await Deno.readTextFile(`${ROOT}/${file}`))) {
      count++;
      if (!sections.get(document)?.has(section)) broken.push(`${file}: ${document} ${section}`);
    }
  }
  deepEqual(broken, []);
  ok(count > 100, `only ${count} citations found`);
});

Deno.test("documents: lists of citations are parsed completely", () => {
  const source =
    "protocol.md C.7, C.12\n * and C.13. Also interfaces.md 2.4, 2.11-2.13, protocol.md F.2.1); protocol.md D. Then";
  const found = citationsIn(source).map((citation) => citation.join(" "));
  deepEqual(found, [
    ...["protocol.md C.7", "protocol.md C.12", "protocol.md C.13", "interfaces.md 2.4", "interfaces.md 2.11"],
    ...["interfaces.md 2.13", "protocol.md F.2.1", "protocol.md D"],
  ]);
});

async function exists(path: string): Promise<boolean> {
  return await Deno.stat(`${ROOT}/${path}`).then(() => true, () => false);
}

/** The anchors of a page's headings, as GitHub makes them. */
function anchorsOf(markdown: string): Set<string> {
  const headings = markdown.matchAll(/^#+ (.*)$/gm);
  return new Set(Array.from(headings, ([, title]) => {
    return title!.toLowerCase().replace(/[^\p{L}\p{N}\s_-]/gu, "").replaceAll(" ", "-");
  }));
}

/** The numbers of a page's headings (`C`, `C.10`), and of the list items below them (`F.2.1`). */
function sectionsOf(markdown: string): Set<string> {
  const sections = new Set<string>();
  let section = "";
  for (const line of markdown.split("\n")) {
    const heading = /^#+ ([A-Z]|\d+)((?:\.\d+)*)\.? /.exec(line);
    const item = /^(\d+)\. /.exec(line);
    if (heading !== null) sections.add(section = heading[1]! + heading[2]!);
    else if (item !== null) sections.add(`${section}.${item[1]}`);
  }
  return sections;
}

/** Finds the cited sections. For `protocol.md C.3 to C.8`, these are C.3 and C.8. */
function citationsIn(source: string): [document: string, section: string][] {
  const text = source.replace(/\s*\n\s*\*?\s*/g, " ");
  const lists = text.matchAll(
    /(protocol|interfaces)\.md ((?:(?:, | and | to |-)?(?:[A-F]\b|\d+)(?:\.\d+)*)+)/g,
  );
  return Array.from(lists).flatMap(([, name, list]) => {
    return Array.from(list!.matchAll(/(?:[A-F]\b|\d+)(?:\.\d+)*/g), ([section]): [string, string] => {
      return [`${name}.md`, section];
    });
  });
}

async function sourcesIn(path: string): Promise<string[]> {
  const entries = await Array.fromAsync(Deno.readDir(`${ROOT}/${path}`));
  const files = await Promise.all(entries.map(({ name, isDirectory }) => {
    const child = `${path}/${name}`;
    return isDirectory ? sourcesIn(child) : child.endsWith(".ts") ? [child] : [];
  }));
  return files.flat();
}
