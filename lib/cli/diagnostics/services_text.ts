/** Formats the status of each service for `serf services` and `serf status`. */
import type { Level, ServiceState } from "../../report/service_state.ts";
import { columnize, nameCell } from "../output.ts";
import { type Colour, fit, type Paint } from "../paint.ts";

const COLOURS: Readonly<Partial<Record<Level, Colour>>> = { down: "red", failing: "yellow" };

/** One line for each service, such as `web  1 of 3  web1 fails, web2 is drained`. */
export function serviceLines(services: readonly ServiceState[], width: number, paint: Paint): string[] {
  if (services.length === 0) return [];
  const rows = services.map(({ name, passing, total, trouble }) =>
    [nameCell(name), `${passing} of ${total}`, nameCell(trouble)].join("|")
  );
  return columnize(rows).split("\n").map((row, i) => {
    const line = fit(row.trimEnd(), width, true);
    const colour = COLOURS[services[i]!.level];
    return colour === undefined ? line : paint(colour, line);
  });
}
