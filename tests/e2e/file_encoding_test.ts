/** Files that an editor has saved in another encoding than UTF-8. */
import { runCommand, withAgents } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";
import { inFolder } from "../support/installation.ts";

const TAGS = '{\n"city": "Z\u00fcrich"}';
const CONFIG = `{\n"tags": ${TAGS}}`;
const WARNING =
  "a character cannot be read, because it is not valid UTF-8 (it may be Windows-1252). Save the file as UTF-8";

function windows1252(text: string): Uint8Array {
  return Uint8Array.from(text, (char) => char.charCodeAt(0));
}

function utf16(text: string): Uint8Array {
  return new Uint8Array(Uint16Array.from(text, (char) => char.charCodeAt(0)).buffer);
}

Deno.test({
  name: "e2e: validate and the agent name the line of a file that is not in UTF-8",
  ignore: OURS === undefined,
  fn: () =>
    inFolder(async (cwd) => {
      const validate = async (bytes: Uint8Array) => {
        await Deno.writeFile(`${cwd}/a.json`, bytes);
        return (await runCommand(OURS!, ["validate", "a.json"], { cwd })).stdout;
      };
      const logOfStart = async (host: string) => {
        let log = "";
        await withAgents(async (start) => {
          const agent = await start({ binary: OURS!, name: "a", host, args: [`-config-file=${cwd}/a.json`] });
          await agent.signal("SIGTERM");
          log = agent.output;
        });
        return log;
      };
      const valid = "The configuration is valid.\n";
      equal(await validate(new TextEncoder().encode(CONFIG)), valid);
      equal(await validate(utf16(`\ufeff${CONFIG}`)), valid);
      match(await validate(utf16(CONFIG)), /^a\.json:1: .* UTF-16\. Save it as UTF-8\n1 fault\n$/);

      equal(await validate(windows1252(CONFIG)), `a.json:3: warning: ${WARNING}\n${valid}`);
      match(await logOfStart("127.0.49.1"), new RegExp(RegExp.escape(`a.json:3: ${WARNING}`)));

      await Deno.writeFile(`${cwd}/tags`, windows1252(TAGS));
      const ofTags = new RegExp(RegExp.escape(`/tags:2: ${WARNING}`));
      match(await validate(windows1252(JSON.stringify({ tags_file: `${cwd}/tags` }))), ofTags);
      match(await logOfStart("127.0.49.2"), ofTags);
    }),
});
