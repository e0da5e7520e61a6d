import { importSuite } from "../lab/suites.ts";

await importSuite("1_deployments");
