/** The reason with which the `address` check of an application fails if its port is taken. `serf doctor` looks for it. */
export const TAKEN_PORT_TEXT = "another program is listening on its port";
