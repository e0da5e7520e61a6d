/** Defines the name of the deployment signature file, for use by both the agent and the CLI. */

/** The name of the file that carries a version's signature. Both the agent and `serf app` look for it. */
export const SIGNATURE_FILE = "serf.sig";
