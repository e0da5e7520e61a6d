import { importSuite } from "../support/suites.ts";

await importSuite("1_deployments");
