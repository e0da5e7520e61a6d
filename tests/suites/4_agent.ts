import { importSuite } from "../support/suites.ts";

await importSuite("4_agent");
