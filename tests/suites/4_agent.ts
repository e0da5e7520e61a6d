import { importSuite } from "../lab/suites.ts";

await importSuite("4_agent");
