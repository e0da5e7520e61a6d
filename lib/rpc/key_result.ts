/** Extracts the result of an encryption key request. The reply contains useful details even if the request failed. */
import type { KeyReply } from "./messages.ts";
import { RpcError } from "./rpc_error.ts";

/** The result of an encryption key request. `error` is empty if the request succeeded on all members. */
export type KeyRequestResult = KeyReply & { readonly error: string };

/** Waits for the reply to a key request. */
export async function keyResult(answered: Promise<KeyReply>): Promise<KeyRequestResult> {
  try {
    return { ...await answered, error: "" };
  } catch (error) {
    // If the request failed on some members, the body of the reply contains their error messages.
    if (!(error instanceof RpcError) || error.reply === undefined) throw error;
    return { ...error.reply as KeyReply, error: error.message };
  }
}
