import { testTargets } from "./support/register.ts";
import { TRANSFER_TARGETS } from "./targets/transfer_targets.ts";

testTargets(TRANSFER_TARGETS);
