/** Generates all files that are made from the tables of commands and options. */
import { RELEASE } from "../../../lib/version.ts";
import { bashCompletion } from "./bash_completion.ts";
import { loadCommandDocs } from "./command_docs.ts";
import { commandsPage } from "./commands_page.ts";
import { configurationPage } from "./configuration_page.ts";
import { fishCompletion } from "./fish_completion.ts";
import { manPage } from "./man_page.ts";
import { zshCompletion } from "./zsh_completion.ts";

/** Generates the documents. @returns the text of each document, by its path in the project. */
export async function generatedDocs(): Promise<Map<string, string>> {
  const commands = await loadCommandDocs();
  return new Map([
    ["docs/commands.md", commandsPage(commands)],
    ["docs/configuration.md", configurationPage()],
    ["packaging/serf.1", manPage(commands, RELEASE)],
    ["packaging/completions/serf.bash", bashCompletion(commands)],
    ["packaging/completions/_serf", zshCompletion(commands)],
    ["packaging/completions/serf.fish", fishCompletion(commands)],
  ]);
}
