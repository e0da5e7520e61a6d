import { ROWS, testRow } from "./rows.ts";

ROWS.forEach(testRow);
