/** Defines the dependencies that exchange_client.ts and exchange_server.ts both need to handle gossip streams. */
import type { Clock } from "../../base/ports.ts";
import type { StreamBudget } from "../../base/transport_limits.ts";
import type { FaultHook } from "../faults.ts";

/** What the inbound or the outbound streams share. */
export interface ExchangeContext {
  readonly clock: Clock;
  readonly budget: StreamBudget;
  readonly faults: FaultHook;
}
