import { EVERYDAY_ROWS, ROWS, testRow } from "./rows.ts";

[...ROWS, ...EVERYDAY_ROWS].forEach(testRow);
