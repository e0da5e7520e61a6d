import { importSuite } from "../lab/suites.ts";

await importSuite("2_scenarios");
