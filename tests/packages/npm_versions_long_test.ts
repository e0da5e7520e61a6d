/** The commands of the pages install the package with the oldest and the newest npm that they name. */
import { match } from "../support/assert.ts";
import { documentedInstall, ENV, inFolder, shell } from "../support/installation.ts";

for (const major of [11, 12]) {
  Deno.test(`npm ${major} installs the command and the library from a git URL`, () =>
    inFolder(async (folder) => {
      await shell(folder, `npm install --prefix=npm npm@${major}`);
      const PATH = `${folder}/npm/node_modules/.bin:${ENV.PATH}`;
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
