/**
 * Dispatches the questions that other agents send with `Serf.ask`. A question is a JSON object with one field, whose
 * name is the kind of question. See protocol.md C.15.
 */
import { decodeJson } from "../wire/json.ts";

/** Gets the value of the question's field, which can be any JSON value. @returns null to send no answer. */
type Answer = (asked: unknown) => Uint8Array | null;

export interface Answers {
  /** The agent's history in a period. */
  readonly history: Answer;
  /** Whether the agent searches for members with the same join settings. */
  readonly joins: Answer;
  /** The agent's report. The field lists the members whose links it should test. */
  readonly check: Answer;
}

export function answerQuestion(answers: Answers, question: Uint8Array): Uint8Array | null {
  const fields = Object(decodeJson(question));
  const kind = (Object.keys(answers) as (keyof Answers)[]).find((kind) => Object.hasOwn(fields, kind));
  return kind === undefined ? null : answers[kind](fields[kind]);
}
