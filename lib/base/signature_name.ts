/** Defines the name of the file that holds a deployment's signature. Both the agent and the CLI use it. */

/** The name of the file that carries a version's signature. Both the agent and `serf app` look for it. */
export const SIGNATURE_FILE = "serf.sig";
