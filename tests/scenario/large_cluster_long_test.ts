import { testAllJoin } from "./large_cluster.ts";

testAllJoin(1_000);
