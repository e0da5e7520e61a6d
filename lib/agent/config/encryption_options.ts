/** Options for encrypting gossip. Part of the option table in agent_options.ts. */
import { option } from "./agent_option.ts";

export const ENCRYPTION = {
  encryptKey: option(
    { key: "encrypt_key", flag: "encrypt", hint: "=foo", type: "text", secret: true, since: "0.9.4" },
    "The key that encrypts traffic between agents: 16, 24 or 32 bytes, encoded in base64. All members need " +
      "the same key, which you can generate with 'serf keygen'. Every user on the host can see this flag's " +
      "value. It is safer to use -keyring-file, or to set 'encrypt_key' in a config file.",
  ),
  encryptKeyFile: option(
    { key: "encrypt_key_file", type: "text", since: false },
    "A file that contains the value for 'encrypt_key'. By default, the agent uses the systemd credential " +
      "named 'encrypt_key', if the service has one.",
  ),
  keyringFile: option(
    { key: "keyring_file", flag: "keyring-file", type: "text", values: "file", since: "0.9.4" },
    "A file that stores the encryption keys as a JSON array, with the primary key first: " +
      '\'["KEY1", "KEY2"]\'. Create the file before you start the agent. The agent reads it at startup, ' +
      "and 'serf keys' updates it. You can't combine this option with -encrypt.",
  ),
  encryptVerifyIncoming: option(
    { key: "encrypt_verify_incoming", type: "bool", default: true, reload: true, since: false },
    "If false, the agent accepts unencrypted messages even though it has a key. Set this to false only " +
      "while enabling encryption on a running cluster.",
  ),
  encryptVerifyOutgoing: option(
    { key: "encrypt_verify_outgoing", type: "bool", default: true, reload: true, since: false },
    "If false, the agent sends unencrypted messages even though it has a key. Set this to false only while " +
      "enabling encryption on a running cluster.",
  ),
};
