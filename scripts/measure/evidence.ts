/**
 * Repeats a measurement of evidence.md, and prints its tables. Progress goes to standard error.
 *
 * ```
 * deno task evidence NAME
 * ```
 * NAME is swim, lifeguard, dissemination, vivaldi, eager, crash, loss, truth, doctor, history or agents.
 */
import { agentsTable } from "./evidence/agents.ts";
import { crashTable } from "./evidence/crash.ts";
import { disseminationTable } from "./evidence/dissemination.ts";
import { doctorTables } from "./evidence/doctor.ts";
import { eagerTables } from "./evidence/eager.ts";
import { historyTable } from "./evidence/history.ts";
import { lifeguardTable } from "./evidence/lifeguard.ts";
import { lossTable } from "./evidence/loss.ts";
import { swimTables } from "./evidence/swim.ts";
import type { Progress } from "./tables.ts";
import { truthTable } from "./evidence/truth.ts";
import { vivaldiTable } from "./evidence/vivaldi.ts";

const TABLES: Readonly<Record<string, (progress: Progress) => string | Promise<string>>> = {
  swim: swimTables,
  lifeguard: lifeguardTable,
  dissemination: disseminationTable,
  vivaldi: vivaldiTable,
  eager: eagerTables,
  crash: crashTable,
  loss: lossTable,
  truth: truthTable,
  doctor: doctorTables,
  history: historyTable,
  agents: agentsTable,
};

const name = Deno.args[0] ?? "";
const make = TABLES[name];
if (make === undefined) {
  console.error(`unknown table; tables: ${Object.keys(TABLES).join(", ")}`);
  Deno.exitCode = 1;
} else console.log(await make((line) => console.error(line)));
