/** The script `brief.js` of the executable. */
import { commandTable } from "../../../../lib/cli/command_table.ts";
import { dispatch } from "../../../../lib/cli/dispatcher.ts";
import { BRIEF_COMMANDS } from "../../../../lib/cli/sets/brief.ts";
import { createClientPlatform } from "../../../../lib/platform/deno_client.ts";
import { runProgram } from "../../../../lib/platform/process/run_program.ts";

const platform = createClientPlatform();
runProgram(platform.ui, (args) => dispatch(args, platform, commandTable(BRIEF_COMMANDS)));
