/** Reads the replies that are JSON in a text. */
import { repair, type Schema } from "../base/schema.ts";
import { RpcError } from "./rpc_error.ts";

/** The client bounds the size of the whole reply. */
const NO_LIMITS = { entries: Infinity, textLength: Infinity };

/**
 * Returns a value that fits the schema. A field that an older agent does not send is 0, false or empty.
 * @throws {RpcError} if the reply is something else altogether.
 */
export function decodeResult(command: string, schema: Schema, text: string): unknown {
  const value = parsed(text);
  const type = Array.isArray(value) ? "array" : typeof value;
  if (value === null || type !== schema.type) {
    throw new RpcError(`the agent's reply to '${command}' is malformed`);
  }
  return repair(schema, value, NO_LIMITS);
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
