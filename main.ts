/**
 * The entry point of the `serf` CLI, including all commands. The compiled executable uses separate entry points, in
 * scripts/build/executable/entries.
 */
import { runCli } from "./lib/cli/all_commands.ts";
import { createPlatform } from "./lib/platform/deno_platform.ts";
import { keepFreedBlocks, keepLibraryOpen, shareOneArena } from "./lib/platform/process/c_library.ts";
import { runProgram } from "./lib/platform/process/run_program.ts";
import { hostTimeZone } from "./lib/platform/process/time_zone.ts";
import { useTimeZone } from "./lib/support/local_time.ts";

keepLibraryOpen();
shareOneArena();
keepFreedBlocks();
useTimeZone(hostTimeZone);
const platform = createPlatform();
runProgram(platform.ui, (args) => runCli(args, platform));
