import { importSuite } from "../support/suites.ts";

await importSuite("5_core");
