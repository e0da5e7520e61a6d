/** Event handlers on a fake platform, with their log. */
import { equal } from "../../support/assert.ts";
import { type HandlerSpec, parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import { EventHandlers } from "../../../lib/handlers/event_handlers.ts";
import type { LogLevel } from "../../../lib/base/ports.ts";
import { FakePlatform, type FakeScript, settle } from "../../support/fakes/platform.ts";
import { FakeCluster } from "./fake_cluster.ts";

const LEVELS = ["TRACE", "DEBUG", "INFO", "WARN", "ERR"];

export class Fixture {
  readonly platform = new FakePlatform();
  readonly lines: string[] = [];
  readonly cluster = new FakeCluster("me");
  readonly handlers: EventHandlers;

  constructor(...specs: HandlerSpec[]) {
    const log = (level: LogLevel, text: string, more = "") =>
      void this.lines.push(`[${LEVELS[level]}] ${text}${more}`);
    this.handlers = new EventHandlers(
      specs.map(parseEventHandler),
      this.cluster,
      this.platform,
      { enabled: () => true, log },
    );
  }

  /** The texts of the scripts that run now. */
  get running(): string[] {
    return this.platform.scripts.map(({ text }) => text);
  }

  /** The running script. Fails if there is not exactly one. */
  get script(): FakeScript {
    equal(this.platform.scripts.length, 1);
    return this.platform.scripts[0]!;
  }

  async end(script: FakeScript, failure?: string, inputFailure?: string): Promise<void> {
    script.end(failure, inputFailure);
    await settle();
  }
}
