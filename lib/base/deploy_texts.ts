/** Deployment messages that the doctor and the history recognize. Released versions match them too, so don't reword them. */

/** Starts the failure message of a host that cannot get a version's files from any other member. */
export const NO_FILE_SOURCE = "no live member";

/** Starts the summary of a rollout in which every target succeeded or was skipped. */
export const ROLLOUT_DONE = "Done";
