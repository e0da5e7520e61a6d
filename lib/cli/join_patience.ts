/**
 * Decides how long `serf join` keeps trying. See interfaces.md 1.10.
 *
 * Setups for HashiCorp's Serf rely on supervisord to repeat a failed `serf join`. With `autorestart=false`, it does so
 * only within the command's first second. A long wait for the agent uses up that second, so the command must then do its
 * own retries. By default, supervisord also restarts a command that fails later.
 *
 * supervisord even repeats a command that succeeds within that second. `serf join SELF PEER` depends on this while PEER
 * is down, so the command must not spend the second waiting for a name conflict.
 */
import { errorText } from "../base/error_text.ts";
import type { ClientPlatform } from "../platform/platform.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { sleep } from "../support/timing.ts";
import type { CommandContext } from "./command.ts";
import { connectBefore, connectToStartingAgent } from "./rpc_options.ts";

/** By default, supervisord gives up after about 6 s. */
const SUPERVISED_MS_MAX = 10_000;
const RETRY_MS = 1_000;
/**
 * After a shorter wait, the command leaves the retries to supervisord, which may be set to keep trying for much longer.
 * The rest of the first second is a margin for the command's startup.
 */
const LONG_WAIT_MS = 500;

/** Matches errors about the addresses. Others, such as a refused token, would only repeat. */
const ADDRESS_FAILURE = /Failed to (?:join|resolve) /i;

export interface Patience {
  readonly connect: (context: CommandContext) => Promise<RpcClient>;
  /** Calls `join`, and repeats it if necessary. */
  readonly attempt: (join: () => Promise<number>) => Promise<number>;
  /** True if the command may wait after the join, to warn about a name conflict. */
  readonly waitsForConflict: boolean;
}

export function patienceOf(platform: ClientPlatform): Patience {
  const { clock } = platform;
  if (!platform.env("SUPERVISOR_ENABLED")) {
    return {
      connect: connectToStartingAgent,
      attempt: (join) => join(),
      waitsForConflict: true,
    };
  }
  const startMs = clock.nowMs();
  const endMs = startMs + SUPERVISED_MS_MAX;
  return {
    connect: (context) => connectBefore(endMs, context),
    async attempt(join) {
      const mayRetry = clock.nowMs() - startMs >= LONG_WAIT_MS;
      for (;;) {
        try {
          return await join();
        } catch (error) {
          const leftMs = endMs - clock.nowMs();
          if (!mayRetry || leftMs <= 0 || !ADDRESS_FAILURE.test(errorText(error))) throw error;
          await sleep(clock, Math.min(RETRY_MS, leftMs));
        }
      }
    },
    waitsForConflict: false,
  };
}
