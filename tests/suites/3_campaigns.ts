import { importSuite } from "../lab/suites.ts";

await importSuite("3_campaigns");
