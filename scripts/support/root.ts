import { dirname } from "node:path";

/** The project's directory, without a slash at the end. */
export const ROOT: string = dirname(dirname(import.meta.dirname!));
