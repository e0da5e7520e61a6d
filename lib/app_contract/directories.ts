/** The directories of `serf app` that the agent also needs to know. */

export const SCRIPTS_PARENT = "/etc/serf-apps";
export const STATE_PARENT = "/var/lib/serf-apps";

/** Holds the files that deleted versions had written. Relative to an application's state directory. */
export const RESCUED_DIRECTORY = "rescued";
