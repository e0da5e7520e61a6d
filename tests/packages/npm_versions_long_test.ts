/** The commands of the pages install the package with the oldest and the newest npm that they name. */
import { match } from "../support/assert.ts";
import { documentedInstall, ENV, inFolder, shell } from "../support/installation.ts";

/** npm 12 needs Node.js 22.22.2, 24.15 or newer. If this machine has an older one, it comes from conda-forge. */
const NEW_NODE =
  `node -e 'const [a, b] = process.versions.node.split("."); process.exit(a * 100 + +b >= 2415 ? 0 : 1)' ||
  micromamba create -y -q -p "$PWD/node" -c conda-forge 'nodejs>=24.15'`;

for (const [major, preparation] of [[10, "true"], [12, NEW_NODE]] as const) {
  Deno.test(`npm ${major} installs the command and the library from a git URL`, () =>
    inFolder(async (folder) => {
      await shell(folder, `${preparation}\nnpm install --prefix=npm npm@${major}`);
      const PATH = `${folder}/npm/node_modules/.bin:${folder}/node/bin:${ENV.PATH}`;
      const run = (command: string) =>
        shell(folder, command, { PATH, npm_config_prefix: `${folder}/global` });
      match(await run("npm --version"), new RegExp(`^${major}\\.`));

      await run(await documentedInstall("docs/install-by-hand.md"));
      match(await run("global/bin/serf version"), /\nCommit: [0-9a-f]{8}\n$/);

      await run(`echo {} > package.json; ${await documentedInstall("docs/library.md")}`);
      const program = `import("serf-agent").then(({ Member }) => console.log(typeof Member.start))`;
      match(await run(`node -e '${program}'`), /^function\n$/);
    }));
}
