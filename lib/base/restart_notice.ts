/** Encodes and parses the line that a running handler prints to tell the agent that a service is on the new version. */

const PREFIX = "serf: restarted ";

export function restartNotice(service: string): string {
  return PREFIX + service;
}

/** @returns undefined for any other line. */
export function serviceInNotice(line: string): string | undefined {
  return line.startsWith(PREFIX) ? line.slice(PREFIX.length).trim() : undefined;
}
