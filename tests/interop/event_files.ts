/** A handler that records user events in a file. */

/** Writes a line `NAME PAYLOAD` for each user event. */
export function writesEventsTo(file: string): string {
  return `-event-handler=user=echo "$SERF_USER_EVENT $(cat)" >> ${file}`;
}

export async function linesOf(file: string): Promise<string[]> {
  return (await Deno.readTextFile(file).catch(() => "")).split("\n").slice(0, -1);
}
