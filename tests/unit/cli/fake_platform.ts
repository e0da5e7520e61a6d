/** A platform for the tests of commands. It stores everything that a command prints. */
import { TransportError } from "../../../lib/base/errors.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import type {
  MemoryRoom,
  Platform,
  SignalName,
  StreamConnection,
  Ui,
} from "../../../lib/platform/platform.ts";

/** Called for each connection attempt. Returns the connection. */
export type Listener = (host: string, port: number) => StreamConnection;

/** Has only the parts of {@linkcode Platform} that commands other than `agent` use. */
export class FakePlatform {
  readonly clock = new SimClock();
  readonly random = new SeededRandom(1);
  stdout = "";
  stderr = "";
  readonly environment: Record<string, string> = {};
  /** The first line of standard input. */
  inputLine = "";
  /** The texts of files, by path. */
  readonly fileTexts: Record<string, string> = {};
  /** While this is undefined, connections are refused. */
  listener: Listener | undefined;
  /** `host:port` of every connection attempt. */
  readonly dialled: string[] = [];
  readonly signalListeners = new Map<SignalName, Set<() => void>>();
  /** The number of texts that can still be written to standard output before its reader closes the pipe. */
  textsLeft = Infinity;
  /** True if standard output is a terminal. */
  isTerminal = false;
  /** The terminal's width. */
  columns = 80;
  /** Types a text while a command shows a screen; null closes the terminal. Undefined without a screen. */
  type: ((text: string | null) => void) | undefined;
  room: MemoryRoom = { machineBytes: Infinity, heapBytes: Infinity };
  readonly memoryRoom = () => this.room;
  readonly ui: Ui;

  constructor() {
    const isOpen = () => this.textsLeft > 0;
    const isTerminal = () => this.isTerminal;
    const size = () => this.isTerminal ? { columns: this.columns, rows: 24 } : undefined;
    this.ui = {
      out: (text) => {
        if (this.textsLeft-- > 0) this.stdout += text;
      },
      err: (text) => void (this.stderr += text),
      queueOut: () => {},
      flush: () => Promise.resolve(),
      get isOpen() {
        return isOpen();
      },
      get isTerminal() {
        return isTerminal();
      },
      isJournal: false,
      get size() {
        return size();
      },
      openScreen: (onInput) => {
        this.type = onInput;
        return () => this.type = undefined;
      },
      exitCode: (code) => code,
    };
  }

  env(name: string): string | undefined {
    return this.environment[name];
  }

  readSecretLine(): Promise<string> {
    return Promise.resolve(this.inputLine);
  }

  readPayload(path: string): Promise<Uint8Array> {
    const text = this.fileTexts[path];
    return text === undefined
      ? Promise.reject(new Error(`open ${path}: no such file or directory`))
      : Promise.resolve(new TextEncoder().encode(text));
  }

  readonly files = {
    readText: (path: string): string => {
      const text = this.fileTexts[path];
      if (text === undefined) throw new Error(`open ${path}: no such file or directory`);
      return text;
    },
  };

  resolveHost(host: string): Promise<string[]> {
    return Promise.resolve([host]);
  }

  dialStream(host: string, port: number): Promise<StreamConnection> {
    this.dialled.push(`${host}:${port}`);
    if (this.listener === undefined) {
      const text = `dial tcp ${host}:${port}: connect: connection refused`;
      return Promise.reject(new TransportError("refused", text));
    }
    return Promise.resolve(this.listener(host, port));
  }

  dialUnix(path: string): Promise<StreamConnection> {
    this.dialled.push(`unix:${path}`);
    return Promise.resolve(this.listener!("", 0));
  }

  onSignal(name: SignalName, listener: () => void): () => void {
    const listeners = this.signalListeners.get(name) ?? new Set();
    this.signalListeners.set(name, listeners.add(listener));
    return () => listeners.delete(listener);
  }

  /** Sends a signal to all its listeners. */
  signal(name: SignalName): void {
    for (const listener of this.signalListeners.get(name) ?? []) listener();
  }

  /** This object, with the type that commands require. */
  get platform(): Platform {
    return this as unknown as Platform;
  }
}
