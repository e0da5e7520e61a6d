import { importSuite } from "../support/suites.ts";

await importSuite("0_system");
