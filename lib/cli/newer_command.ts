import { errorText } from "../base/error_text.ts";
import { RpcErrorText } from "../rpc/rpc_error.ts";
import { orFail } from "./command.ts";

/** Like {@linkcode orFail}, for an RPC command that agents have since version 1.3.0. */
export function orFailIfOlder<T>(prefix: string, work: Promise<T>): Promise<T> {
  return orFail(
    prefix,
    work.catch((cause) => {
      if (errorText(cause) !== RpcErrorText.unsupportedCommand) throw cause;
      throw new Error(
        "this agent is older than 1.3.0, and has done nothing. Ask another one with -rpc-addr",
        { cause },
      );
    }),
  );
}
