/** Sends the log to syslog over its local socket. See interfaces.md 2.7. */
import { type Clock, LogLevel } from "../../base/ports.ts";
import type { DatagramSender, Platform } from "../../platform/platform.ts";
import { encodeText } from "../../wire/text.ts";
import { ConfigError } from "../../support/config_error.ts";
import { localDate } from "../../support/local_time.ts";
import { waitAtMost } from "../../support/timing.ts";

/** The possible paths of the syslog daemon's socket. */
const PATHS = ["/dev/log", "/var/run/syslog", "/var/run/log"] as const;

/** Syslog facility names, indexed by facility number. Empty strings mark facilities that Serf does not support. */
const FACILITIES = [
  ..."KERN USER MAIL DAEMON AUTH SYSLOG LPR NEWS UUCP CRON AUTHPRIV FTP".split(" "),
  ...["", "", "", ""],
  ..."LOCAL0 LOCAL1 LOCAL2 LOCAL3 LOCAL4 LOCAL5 LOCAL6 LOCAL7".split(" "),
];

/**
 * Maps Serf log levels to syslog severities (7 = debug, 6 = info, 5 = notice, 4 = warning, 3 = error). Note that debug
 * lines are sent as info, matching HashiCorp's agent.
 */
const SEVERITIES: Readonly<Record<LogLevel, number>> = {
  [LogLevel.trace]: 7,
  [LogLevel.debug]: 6,
  [LogLevel.info]: 5,
  [LogLevel.warn]: 4,
  [LogLevel.error]: 3,
};

/** How long to wait for queued lines to be sent on close. Keeps a stalled syslog daemon from blocking shutdown. */
const CLOSE_MS = 500;

/** A connection to the syslog daemon. */
export class Syslog {
  readonly #clock: Clock;
  readonly #facility: number;
  readonly #pid: number;
  readonly #socket: DatagramSender;

  private constructor(platform: Platform, facility: number, socket: DatagramSender) {
    this.#clock = platform.clock;
    this.#facility = facility;
    this.#pid = platform.runtime.pid;
    this.#socket = socket;
  }

  /**
   * Connects to the syslog daemon.
   * @param facility the facility name (case-insensitive).
   * @param paths the socket paths to try. The first one that can be opened is used.
   * @throws {ConfigError} `Syslog setup failed: ...`
   */
  static async open(
    facility: string,
    platform: Platform,
    paths: readonly string[] = PATHS,
  ): Promise<Syslog> {
    const number = facilityNumber(facility);
    for (const path of paths) {
      try {
        return new Syslog(platform, number, await platform.openUnixDatagrams(path));
      } catch {
        // Try the next path.
      }
    }
    throw new ConfigError("Syslog setup failed: Unix syslog delivery error");
  }

  /**
   * Sends a log message. Delivery failures are not reported.
   * @param text the message, without a timestamp or level. It may span several lines.
   */
  log(level: LogLevel, text: string): void {
    const priority = this.#facility * 8 + SEVERITIES[level];
    const end = text.endsWith("\n") ? "" : "\n";
    const line = `<${priority}>${stampText(this.#clock.wallMs())} serf[${this.#pid}]: ${text}${end}`;
    this.#socket.send(encodeText(line));
  }

  /** Waits up to {@linkcode CLOSE_MS} for queued lines to be sent, then closes the socket. */
  async close(): Promise<void> {
    await waitAtMost(this.#clock, this.#socket.drained(), CLOSE_MS);
    this.#socket.close();
  }
}

/** Returns the number of a syslog facility. @throws {ConfigError} `Syslog setup failed: invalid syslog facility: X`. */
export function facilityNumber(facility: string): number {
  const name = facility.toUpperCase();
  const number = name === "" ? -1 : FACILITIES.indexOf(name);
  if (number < 0) throw new ConfigError(`Syslog setup failed: invalid syslog facility: ${name}`);
  return number;
}

/** Returns a local time such as `Nov  3 04:04:17`. */
function stampText(wallMs: number): string {
  // The text has the form `Tue, 03 Nov 2026 04:04:17 GMT`.
  const [, day, month, , time] = localDate(wallMs).toUTCString().split(" ");
  return `${month} ${day!.replace(/^0/, " ")} ${time}`;
}
