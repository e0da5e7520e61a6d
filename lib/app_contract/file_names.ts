/** The names of the deployed files that both the agent and `serf app` look for. */

/** Carries a version's signature. */
export const SIGNATURE_FILE = "serf.sig";

/** Holds an application's environment variables. */
export const ENV_FILE = ".env";
