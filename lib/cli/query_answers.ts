/** Prints a query's acknowledgments and responses as text or JSON. */
import { printableLines } from "../base/printable.ts";
import type { Ui } from "../platform/platform.ts";
import type { QueryRecord } from "../rpc/messages.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { decodeText } from "../wire/text.ts";
import { goJson } from "./go_json.ts";
import { printable } from "./output.ts";

export type AskedQuery = Parameters<RpcClient["query"]>[0];

/** Prints acks and responses when they arrive, but not before the line `Query 'NAME' dispatched`. */
export class TextAnswers {
  #text = "";
  #hasBegun = false;
  #acks = 0;
  #responses = 0;

  constructor(readonly question: AskedQuery, readonly ui: Ui) {}

  onBegun(): void {
    this.#hasBegun = true;
    this.ui.out(printable`Query '${this.question.name}' dispatched\n` + this.#text);
    this.#text = "";
  }

  onRecord({ type, from, payload }: QueryRecord): void {
    if (type === "ack") this.#onAck(from);
    else if (type === "response") this.#onResponse(from, decodeText(payload, 0, payload.length));
  }

  #onAck(from: string): void {
    this.#acks++;
    this.#say(printable`Ack from '${from}'\n`);
  }

  #onResponse(from: string, payload: string): void {
    this.#responses++;
    const answer = payload.endsWith("\n") ? payload.slice(0, -1) : payload;
    // If the output is not a terminal, assume that a script is reading it, and print the payload unescaped.
    this.#say(
      printable`Response from '${from}': ` + (this.ui.isTerminal ? printableLines(answer) : answer) + "\n",
    );
  }

  onEnd(_lost: QueryRecord["lost"]): void {
    if (this.question.requestAck) this.#say(`Total Acks: ${this.#acks}\n`);
    this.#say(`Total Responses: ${this.#responses}\n`);
  }

  #say(line: string): void {
    if (this.#hasBegun) this.ui.out(line);
    else this.#text += line; // Stays short, because only a few records arrive before onBegun().
  }
}

/** Collects acks and responses, and prints them as JSON at the end. */
export class JsonAnswers {
  // At most one entry for each member.
  readonly #acks: string[] = [];
  readonly #responses = new Map<string, string>();

  constructor(readonly ui: Ui) {}

  onBegun(): void {}

  onRecord({ type, from, payload }: QueryRecord): void {
    if (type === "ack") this.#acks.push(from);
    else if (type === "response") this.#responses.set(from, decodeText(payload, 0, payload.length));
  }

  /** @param lost why members gave no response. HashiCorp's output has no such field, so it is omitted if empty. */
  onEnd(lost: QueryRecord["lost"]): void {
    const acks = this.#acks.length === 0 ? null : this.#acks;
    this.ui.out(
      goJson({ Acks: acks, Responses: this.#responses, ...lost?.size ? { Lost: lost } : {} }) + "\n",
    );
  }
}
