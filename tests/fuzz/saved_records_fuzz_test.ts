import { testTargets } from "./support/register.ts";
import { SAVED_RECORDS_TARGET } from "./targets/saved_records_target.ts";

testTargets([SAVED_RECORDS_TARGET]);
