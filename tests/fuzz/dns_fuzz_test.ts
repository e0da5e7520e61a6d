import { testTargets } from "./support/register.ts";
import { DNS_TARGET } from "./targets/dns_target.ts";

testTargets([DNS_TARGET]);
