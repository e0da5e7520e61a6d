import { importSuite } from "../lab/suites.ts";

await importSuite("5_core");
