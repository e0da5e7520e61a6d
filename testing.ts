/**
 * Lets you test programs that use this library without a real network. All members run in one process on virtual time,
 * and you can inject faults. See {@linkcode TestNetwork}.
 *
 * @module
 */
export { TestNetwork } from "./lib/testing/test_network.ts";
