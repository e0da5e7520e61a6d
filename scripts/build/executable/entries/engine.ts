/** The script `engine.js` of the executable. */
import { commandTable } from "../../../../lib/cli/command_table.ts";
import { dispatch } from "../../../../lib/cli/dispatcher.ts";
import { ENGINE_COMMANDS } from "../../../../lib/cli/sets/engine.ts";
import { createPlatform } from "../../../../lib/platform/deno_platform.ts";
import { keepLibraryOpen, shareOneArena } from "../../../../lib/platform/process/c_library.ts";
import { runProgram } from "../../../../lib/platform/process/run_program.ts";
import { hostTimeZone } from "../../../../lib/platform/process/time_zone.ts";
import { useTimeZone } from "../../../../lib/support/local_time.ts";

keepLibraryOpen();
shareOneArena();
useTimeZone(hostTimeZone);
const platform = createPlatform();
runProgram(platform.ui, (args) => dispatch(args, platform, commandTable(ENGINE_COMMANDS)));
