import { importSuite } from "../support/suites.ts";

await importSuite("6_fuzz");
