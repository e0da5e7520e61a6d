import { importSuite } from "../support/suites.ts";

await importSuite("2_scenarios");
