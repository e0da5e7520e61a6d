/** The failure reason of an application's `address` check when its port is taken. `serf doctor` looks for it. */
export const TAKEN_PORT_TEXT = "another program is listening on its port";
