/**
 * Decides how long `serf join` keeps trying. See interfaces.md 1.10.
 *
 * supervisord restarts a program that fails within its first second, and setups for HashiCorp's Serf rely on that to
 * repeat `serf join`. Waiting for the agent uses up that second, so a command that has waited must do its own retries.
 */
import { errorText } from "../base/error_text.ts";
import type { ClientPlatform } from "../platform/platform.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { sleep } from "../support/timing.ts";
import type { CommandContext } from "./command.ts";
import { connectBefore, connectToAgent, connectToStartingAgent, isAbsence } from "./rpc_options.ts";

/** By default, supervisord gives up after about 6 s. */
const SUPERVISED_MS_MAX = 10_000;
const RETRY_MS = 1_000;

/** Matches errors about the addresses. Others, such as a refused token, would only repeat. */
const ADDRESS_FAILURE = /Failed to (?:join|resolve) /i;

export interface Patience {
  readonly connect: (context: CommandContext) => Promise<RpcClient>;
  /** Calls `join`, and repeats it if necessary. */
  readonly attempt: (join: () => Promise<number>) => Promise<number>;
}

export function patienceOf(platform: ClientPlatform): Patience {
  const { clock } = platform;
  if (!platform.env("SUPERVISOR_ENABLED")) {
    return {
      connect: connectToStartingAgent,
      attempt: (join) => join(),
    };
  }
  const endMs = clock.nowMs() + SUPERVISED_MS_MAX;
  let hasWaited = false;
  return {
    connect: (context) =>
      connectToAgent(context).catch((error) => {
        if (!isAbsence(error)) throw error;
        hasWaited = true;
        return connectBefore(endMs, context);
      }),
    async attempt(join) {
      for (;;) {
        try {
          return await join();
        } catch (error) {
          const leftMs = endMs - clock.nowMs();
          if (!hasWaited || leftMs <= 0 || !ADDRESS_FAILURE.test(errorText(error))) throw error;
          await sleep(clock, Math.min(RETRY_MS, leftMs));
        }
      }
    },
  };
}
