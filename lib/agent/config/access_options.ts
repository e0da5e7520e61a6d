/** The options that say who may use the agent. They are a part of agent_options.ts. */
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
    "A directory into which the agent writes new tokens at each start: one for its own user and root, and one for a " +
      "group that may deploy. Other users can then only read. Commands find the tokens in /run/serf, or in " +
      "SERF_TOKEN_DIR. 'serf init -access=group' sets this option. It is refused on Windows.",
  ),
  rpcAuthFile: option(
    { key: "rpc_auth_file", type: "text", reload: true, since: false },
    "A file with the token of 'rpc_auth'. The default is the systemd credential 'rpc_auth', if the service has it.",
  ),
  readTokens: option(
    { key: "read_tokens", type: "map", reload: true, secret: true, since: false },
    "Tokens for clients that only read, such as monitoring.",
  ),
  writeTokens: option(
    { key: "write_tokens", type: "map", reload: true, secret: true, since: false },
    "Tokens for clients that also send events and queries, such as a deployment.",
  ),
  adminTokens: option(
    { key: "admin_tokens", type: "map", reload: true, secret: true, since: false },
    "Tokens that allow all commands, as 'rpc_auth' does. With one token for each " +
      "administrator, the audit log shows the name.",
  ),
  rpcSocketMode: option(
    { key: "rpc_socket_mode", type: "text", default: "0660", since: false },
    "The permissions of the Unix socket in -rpc-addr. A user needs the right to write to it. Its group is that of " +
      "the agent's process, or of the directory if that has the setgid bit.",
  ),
};
