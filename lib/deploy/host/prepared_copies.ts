/**
 * Holds each handler's copy of the deployment files until the handler starts. A copy is made in advance if the handler
 * requires a signature or has a `prepare` command.
 */
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { HandlerFiles } from "../../handlers/script_queue.ts";

export class PreparedCopies {
  readonly #configured: () => readonly EventHandler[];
  readonly #entries: { readonly owner: EventHandler; readonly copy: HandlerFiles }[] = [];

  /** @param configured returns the current handlers. A reload replaces them with new objects. */
  constructor(configured: () => readonly EventHandler[]) {
    this.#configured = configured;
  }

  add(owner: EventHandler, copy: HandlerFiles): void {
    this.#entries.push({ owner, copy });
  }

  take(handler: EventHandler): HandlerFiles | undefined {
    const index = this.#indexFor(handler);
    return index < 0 ? undefined : this.#entries.splice(index, 1)[0]!.copy;
  }

  /** True if the handler needs a signature, but no verified copy is waiting for it. */
  isUnverified(handler: EventHandler): boolean {
    const { signers } = handler;
    return signers !== undefined && this.#entries[this.#indexFor(handler)]?.copy.verifiedWith !== signers;
  }

  #indexFor(handler: EventHandler): number {
    const index = this.#entries.findIndex(({ owner }) => prepareAlike(owner, handler));
    if (index >= 0) return index;
    // A reload may have removed `prepare` or `signers`. The handler keeps its copy, unless another handler still needs
    // it.
    return this.#entries.findIndex(({ owner }) =>
      owner.script === handler.script && !this.#configured().some((other) => prepareAlike(owner, other))
    );
  }
}

function prepareAlike(a: EventHandler, b: EventHandler): boolean {
  return a.script === b.script && a.prepare === b.prepare && a.signers === b.signers;
}
