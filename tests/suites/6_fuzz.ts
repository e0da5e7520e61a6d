import { importSuite } from "../support/suites.ts";

await importSuite("7_fuzz");
