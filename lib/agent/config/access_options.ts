/** Access control options. Part of the option table in agent_options.ts. */
import { option } from "./agent_option.ts";

export const ACCESS = {
  tokenDir: option(
    {
      key: "token_dir",
      flag: "token-dir",
      hint: "=/run/serf",
      type: "text",
      values: "directory",
      since: false,
    },
    "A directory where the agent writes new tokens each time it starts. There are two tokens: one for root " +
      "and the agent's own user, and one for a group that may deploy. All other users have read-only " +
      "access. Commands look for the tokens in /run/serf or SERF_TOKEN_DIR. 'serf init' sets " +
      "this option. On Windows, the agent rejects the option.",
  ),
  rpcAuthFile: option(
    { key: "rpc_auth_file", type: "text", reload: true, since: false },
    "A file that contains the value for 'rpc_auth'. By default, the agent uses the systemd credential " +
      "named 'rpc_auth', if the service has one.",
  ),
  readTokens: option(
    { key: "read_tokens", type: "map", reload: true, secret: true, since: false },
    "Tokens for read-only clients, such as a monitoring system.",
  ),
  writeTokens: option(
    { key: "write_tokens", type: "map", reload: true, secret: true, since: false },
    "Tokens that grant read access and also let a client, such as a deployment job, send events and queries.",
  ),
  adminTokens: option(
    { key: "admin_tokens", type: "map", reload: true, secret: true, since: false },
    "Tokens that grant access to every command, as 'rpc_auth' does. Give each administrator a separate " +
      "token, so that the audit log shows who did what.",
  ),
  rpcSocketMode: option(
    { key: "rpc_socket_mode", type: "text", default: "0660", since: false },
    "The file permissions of the socket, if 'rpc_addr' is a Unix socket. Users need write permission to " +
      "connect. The socket belongs to the agent's group, or to the parent directory's group if that " +
      "directory is setgid.",
  ),
};
