/** Reports the agent's state to systemd using the sd_notify(3) protocol. This applies to units with `Type=notify`. */
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { DatagramSender, Platform } from "../platform/platform.ts";
import { type ListedMember, MemberStatus } from "../serf/members/member.ts";
import { encodeText } from "../wire/text.ts";
import { waitAtMost } from "../support/timing.ts";

/** The time limit for sending the last message to systemd. After this time, the agent exits anyway. */
const CLOSE_MS = 500;

/** The connection to systemd. Without systemd, all methods do nothing. */
export class ServiceManager {
  readonly #platform: Pick<Platform, "clock" | "systemMonotonicUs">;
  readonly #socket: DatagramSender | undefined;
  readonly #watchdog: Timer;
  #status = "";

  /** @param watchdogMs the time between two watchdog messages; 0 for none. */
  private constructor(
    platform: Pick<Platform, "clock" | "systemMonotonicUs">,
    socket: DatagramSender | undefined,
    watchdogMs: number,
  ) {
    const { clock } = platform;
    this.#platform = platform;
    this.#socket = socket;
    this.#watchdog = new Timer(() => {
      this.#send("WATCHDOG=1");
      clock.arm(this.#watchdog, watchdogMs);
    });
    if (watchdogMs > 0) clock.arm(this.#watchdog, watchdogMs);
  }

  /**
   * Connects to the socket in `NOTIFY_SOCKET`. With systemd, this is a path. Some other service managers use
   * an abstract socket (`@name`). Deno cannot send to such a socket, so a warning is logged.
   */
  static async open(platform: Platform, logger: Logger): Promise<ServiceManager> {
    const path = platform.env("NOTIFY_SOCKET") ?? "";
    if (path === "") return new ServiceManager(platform, undefined, 0);
    try {
      // systemd ends a service that sends no message for WATCHDOG_USEC. So the agent sends one after half this time.
      const watchdogMs = Number(platform.env("WATCHDOG_USEC") ?? 0) / 2_000;
      return new ServiceManager(platform, await platform.openUnixDatagrams(path), watchdogMs);
    } catch (error) {
      logger.log(LogLevel.warn, `agent: Cannot report to the service manager: ${errorText(error)}`);
      return new ServiceManager(platform, undefined, 0);
    }
  }

  /** True if a service manager has started this process and waits for its messages. */
  static isExpected(platform: Pick<Platform, "env">): boolean {
    return (platform.env("NOTIFY_SOCKET") ?? "") !== "";
  }

  /** True if systemd or another service manager receives the agent's messages. */
  get isPresent(): boolean {
    return this.#socket !== undefined;
  }

  /** Tells systemd that the start or the reload is complete. */
  ready(): void {
    this.#send("READY=1");
  }

  /** Tells systemd that a reload has begun. Units with `Type=notify-reload` need the time of the message. */
  async reloading(): Promise<void> {
    if (this.#socket === undefined) return;
    const timeUs = await this.#platform.systemMonotonicUs();
    this.#send(timeUs === undefined ? "RELOADING=1" : `RELOADING=1\nMONOTONIC_USEC=${timeUs}`);
  }

  stopping(): void {
    this.#send("STOPPING=1");
  }

  /** Shows `42 members, 1 failed` in `systemctl status`. Members that left are not counted. */
  showMembers(members: readonly ListedMember[]): void {
    const count = members.filter(({ status }) => status !== MemberStatus.left).length;
    const failed = members.filter(({ status }) => status === MemberStatus.failed).length;
    const status = `${count} ${count === 1 ? "member" : "members"}${
      failed === 0 ? "" : `, ${failed} failed`
    }`;
    if (status === this.#status) return;
    this.#status = status;
    this.#send(`STATUS=${status}`);
  }

  async close(): Promise<void> {
    const { clock } = this.#platform;
    clock.disarm(this.#watchdog);
    if (this.#socket === undefined) return;
    await waitAtMost(clock, this.#socket.drained(), CLOSE_MS);
    this.#socket.close();
  }

  #send(message: string): void {
    this.#socket?.send(encodeText(message));
  }
}
