import { importSuite } from "../support/suites.ts";

await importSuite("3_campaigns");
