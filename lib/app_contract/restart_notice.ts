/**
 * Formats and parses the line `serf: restarted SERVICE`. A deployment handler prints this line to tell the agent that
 * the service is now running the new version.
 */

const PREFIX = "serf: restarted ";

export function restartNotice(service: string): string {
  return PREFIX + service;
}

/** @returns undefined for any other line. */
export function serviceInNotice(line: string): string | undefined {
  return line.startsWith(PREFIX) ? line.slice(PREFIX.length).trim() : undefined;
}
