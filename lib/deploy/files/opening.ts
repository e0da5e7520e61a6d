/** The former path of open_store.ts. */
export type { FileSupport } from "./open_store.ts";
