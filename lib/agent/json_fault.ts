/** Turns JSON syntax errors into user-friendly messages. */
import type { GoJsonError } from "../base/go_json.ts";
import { adviceOnSyntax } from "./json_advice.ts";

/** A fault in a JSON text. */
export interface SyntaxFault {
  /** The line where the text must be corrected, counted from 1. Undefined if it is unknown. */
  readonly line?: number;
  /** Replaces Go's message if there is a clearer one. */
  readonly text?: string;
  /** How to correct the fault that Go's message describes. */
  readonly advice?: string | undefined;
}

/**
 * Says what is wrong with `json`, and in which line.
 * @param error the reason why `json` could not be decoded.
 * @param form an outline of a valid file, such as `["KEY"]`.
 */
export function describeSyntaxFault(json: string, error: GoJsonError, form: string): SyntaxFault {
  const { message, offset } = error;
  if (json.trim() === "") return { text: "the file is empty" };
  if (offset === undefined) return {};
  const before = json.slice(0, offset);
  const comma = before.trimEnd();
  const lineOf = (text: string) => text.split("\n").length;
  if (comma.endsWith(",") && /^[}\]]/.test(json.slice(offset))) {
    return { line: lineOf(comma), text: "remove the trailing comma" };
  }
  const line = lineOf(before);
  return message.startsWith("unexpected E") || message.startsWith("unexpected end")
    ? { line, text: "the file ends before the JSON value is complete" }
    : { line, advice: adviceOnSyntax(json, error, form) };
}

/**
 * Formats a fault for the end of an error message: ` (line 3: remove the trailing comma)`, or
 * ` (line 3). Add a comma before it`. See {@linkcode describeSyntaxFault} for the parameters.
 */
export function syntaxAdvice(json: string, error: GoJsonError, form: string): string {
  const { line, text, advice } = describeSyntaxFault(json, error, form);
  if (line === undefined) return text === undefined ? "" : ` (${text})`;
  if (text !== undefined) return ` (line ${line}: ${text})`;
  return advice === undefined ? ` (line ${line})` : ` (line ${line}). ${advice}`;
}
