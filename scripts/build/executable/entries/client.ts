/** The script `client.js` of the executable. */
import { commandTable } from "../../../../lib/cli/command_table.ts";
import { dispatch } from "../../../../lib/cli/dispatcher.ts";
import { CLIENT_COMMANDS } from "../../../../lib/cli/sets/client.ts";
import { createClientPlatform } from "../../../../lib/platform/deno_client.ts";
import { runProgram } from "../../../../lib/platform/process/run_program.ts";
import { hostTimeZone } from "../../../../lib/platform/process/time_zone.ts";
import { useTimeZone } from "../../../../lib/support/local_time.ts";

useTimeZone(hostTimeZone);
const platform = createClientPlatform();
runProgram(platform.ui, (args) => dispatch(args, platform, commandTable(CLIENT_COMMANDS)));
