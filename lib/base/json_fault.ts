/** Turns JSON syntax errors into user-friendly messages. */
import type { GoJsonError } from "./go_json.ts";
import { adviceOnSyntax } from "./json_advice.ts";

/** A fault in a JSON text. */
export interface SyntaxFault {
  /** The line where the text must be corrected, counted from 1. Undefined if it is unknown. */
  readonly line?: number;
  readonly text: string;
}

/** Says what is wrong with `json`, and in which line. @param error the reason why `json` could not be decoded. */
export function describeSyntaxFault(json: string, { message, offset }: GoJsonError): SyntaxFault {
  if (json.trim() === "") return { text: "the file is empty" };
  if (offset === undefined) return { text: message };
  const before = json.slice(0, offset);
  const comma = before.trimEnd();
  const lineOf = (text: string) => text.split("\n").length;
  if (comma.endsWith(",") && /^[}\]]/.test(json.slice(offset))) {
    return { line: lineOf(comma), text: "remove the trailing comma" };
  }
  const isCutOff = message.startsWith("unexpected E") || message.startsWith("unexpected end");
  return {
    line: lineOf(before),
    text: isCutOff ? "the file ends before the JSON value is complete" : message,
  };
}

/**
 * Formats a fault for the end of an error message: ` (line 3: remove the trailing comma)`, or
 * ` (line 3). Add a comma before it`.
 * @param form an outline of a valid file, such as `["KEY"]`.
 */
export function syntaxAdvice(json: string, error: GoJsonError, form: string): string {
  const { line, text } = describeSyntaxFault(json, error);
  const isKnown = text === error.message;
  if (line === undefined) return isKnown ? "" : ` (${text})`;
  if (!isKnown) return ` (line ${line}: ${text})`;
  const advice = adviceOnSyntax(json, error, form);
  return advice === undefined ? ` (line ${line})` : ` (line ${line}). ${advice}`;
}
