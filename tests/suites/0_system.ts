import { importSuite } from "../lab/suites.ts";

await importSuite("0_system");
