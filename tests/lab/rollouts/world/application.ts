/** The application on one host. It knows which version each service runs, and which copies answer. */
import { Spans } from "./spans.ts";

/** What a version does. All times are in milliseconds. */
export interface Release {
  /** The time of its handler. The old version answers until the end of this time. */
  readonly runMs: number;
  /** A handler that fails or hangs leaves the old version alone. With `needsNoRestart`, it exits with 99. */
  readonly handler: "works" | "fails" | "hangs" | "needsNoRestart";
  /** The time from its start to its first answer. */
  readonly startMs: number;
  /** The time from its first answer to its crash. With 0, it never answers. */
  readonly crashMs: number;
  /** The services that crash. Without it, all do. */
  readonly crashing?: readonly string[];
  /** The hosts on which it behaves so. On the others it is {@linkcode GOOD}. Without it, all hosts. */
  readonly hosts?: readonly string[];
}

export const GOOD: Release = { runMs: 1_000, handler: "works", startMs: 500, crashMs: Infinity };
/** The version in the image of a new host. */
export const FIRST_VERSION = "v0";

export interface CopySpec {
  readonly service: string;
  readonly port: number;
  /** Its check has `may_fail`. The copy answers only with `passes`. */
  readonly mayFail?: "passes" | "fails";
}

interface Copy extends CopySpec {
  answers: boolean;
  /** Counts its starts and stops, so that the timers of an earlier process do nothing. */
  life: number;
}

export interface ApplicationParts {
  nowMs(): number;
  after(delayMs: number, work: () => void): void;
  releaseOf(version: string): Release;
  onChanged(service: string, answers: boolean): void;
  onCrashed(): void;
}

export class Application {
  version = FIRST_VERSION;
  /** The services that no version repairs. */
  readonly doomed = new Set<string>();
  readonly copies: readonly Copy[];
  /** For each service, when at least one copy has answered. */
  readonly answering = new Map<string, Spans>();
  readonly #parts: ApplicationParts;
  readonly #versions = new Map<string, string>();

  constructor(copies: readonly CopySpec[], parts: ApplicationParts) {
    this.#parts = parts;
    this.copies = copies.map((copy) => ({ ...copy, answers: false, life: 0 }));
    for (const { service } of copies) this.answering.set(service, new Spans());
  }

  answers(port: number): boolean {
    return this.copies.some((copy) => copy.port === port && copy.answers);
  }

  install(version: string, services: readonly string[] = [...this.answering.keys()]): void {
    this.version = version;
    for (const service of services) this.#versions.set(service, version);
    this.restart(services);
  }

  restart(services?: readonly string[]): void {
    for (const copy of this.#copiesOf(services)) this.#start(copy);
  }

  stop(services?: readonly string[]): void {
    for (const copy of this.#copiesOf(services)) this.stopCopy(copy);
  }

  stopCopy(copy: Copy): void {
    copy.life++;
    this.#set(copy, false);
  }

  #copiesOf(services: readonly string[] | undefined): Copy[] {
    return this.copies.filter(({ service }) => services?.includes(service) ?? true);
  }

  #start(copy: Copy): void {
    const { after, releaseOf, onCrashed } = this.#parts;
    const release = releaseOf(this.#versions.get(copy.service) ?? FIRST_VERSION);
    const crashMs = release.crashing?.includes(copy.service) === false ? Infinity : release.crashMs;
    this.stopCopy(copy);
    const { life } = copy;
    if (crashMs === 0 || copy.mayFail === "fails" || this.doomed.has(copy.service)) return;
    after(release.startMs, () => copy.life === life && this.#set(copy, true));
    if (crashMs === Infinity) return;
    after(release.startMs + crashMs, () => {
      if (copy.life !== life) return;
      this.stopCopy(copy);
      onCrashed();
    });
  }

  #set(copy: Copy, answers: boolean): void {
    const { service } = copy;
    copy.answers = answers;
    const anyAnswers = this.#copiesOf([service]).some((each) => each.answers);
    if (this.answering.get(service)!.set(anyAnswers, this.#parts.nowMs())) {
      this.#parts.onChanged(service, anyAnswers);
    }
  }
}
