/** The line with which a handler tells the agent that a service runs the new version, while the handler goes on. */

const PREFIX = "serf: restarted ";

export function restartNotice(service: string): string {
  return PREFIX + service;
}

/** @returns undefined for any other line. */
export function serviceInNotice(line: string): string | undefined {
  return line.startsWith(PREFIX) ? line.slice(PREFIX.length).trim() : undefined;
}
