/** Reports a helpful error when the agent is too old to support an RPC command. */
import { isUnsupported } from "../rpc/rpc_error.ts";
import { orFail } from "./command.ts";

/** Like {@linkcode orFail}, for an RPC command that older agents lack. */
export function orFailIfOlder<T>(prefix: string, work: Promise<T>): Promise<T> {
  return orFail(
    prefix,
    work.catch((cause) => {
      if (!isUnsupported(cause)) throw cause;
      throw new Error(
        `this agent is older than ${cause.since}, so nothing was done. Use -rpc-addr to connect to a newer agent`,
        { cause },
      );
    }),
  );
}
