import { EVERYDAY_ROWS, ROWS, testRow } from "./rows.ts";

for (const row of [...ROWS, ...EVERYDAY_ROWS]) testRow(row);
