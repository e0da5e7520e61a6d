import { testTargets } from "./support/register.ts";
import { EVENT_LOG_TARGETS } from "./targets/event_log_targets.ts";

testTargets(EVENT_LOG_TARGETS);
