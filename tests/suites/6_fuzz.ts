import { importSuite } from "../lab/suites.ts";

await importSuite("6_fuzz");
