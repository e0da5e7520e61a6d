/** Changes and lists the encryption keys of the cluster, and logs each request. See interfaces.md 7. */
import { type Logger, LogLevel } from "../base/ports.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { KeyManager, KeyResult } from "../serf/keys/key_manager.ts";
import { decodeGoBase64 } from "../base/go_base64.ts";
import type { AgentSettings } from "./config/agent_config.ts";
import type { NextStart } from "../report/next_start.ts";
import { keyFingerprint } from "./diagnosis/key_fingerprint.ts";
import type { PacedTrial } from "./diagnosis/paced_trial.ts";

const CONFIGURED_TEXT =
  "The configuration still has the removed key. Write the new key into it before the agent restarts";

/** Logs each request to change or list the encryption keys, and passes it to Serf. */
export class AgentKeys {
  readonly #logger: Logger;
  readonly #keys: KeyManager;

  constructor(logger: Logger, keys: KeyManager) {
    this.#logger = logger;
    this.#keys = keys;
  }

  /**
   * Sets up a warning that appears when a user removes a key that is still in the configuration. Unless a keyring file
   * is used, the removed key would come back after a restart.
   */
  warnOfConfiguredKey(nextStart: PacedTrial<NextStart | undefined>): void {
    this.#keys.warningOnRemoval = (key, done) => {
      const removed = keyFingerprint(key);
      void nextStart.runBriefly().then((next) => done(next?.keys.includes(removed) ? CONFIGURED_TEXT : ""));
    };
  }

  install(key: string, done: (result: KeyResult) => void): void {
    this.#say("Initiating key installation");
    this.#keys.install(decodeGoBase64(key), done);
  }

  use(key: string, done: (result: KeyResult) => void): void {
    this.#say("Initiating primary key change");
    this.#keys.use(decodeGoBase64(key), done);
  }

  remove(key: string, done: (result: KeyResult) => void): void {
    this.#say("Initiating key removal");
    this.#keys.remove(decodeGoBase64(key), done);
  }

  list(done: (result: KeyResult) => void): void {
    this.#say("Initiating key listing");
    this.#keys.list(done);
  }

  #say(text: string): void {
    this.#logger.log(LogLevel.info, `agent: ${text}`);
  }
}

/** Applies `encrypt_verify_incoming` and `encrypt_verify_outgoing` to the keyring. Warns if either is false. */
export function setVerification(
  keyring: Keyring,
  { encryptVerifyIncoming, encryptVerifyOutgoing }: Pick<
    AgentSettings,
    "encryptVerifyIncoming" | "encryptVerifyOutgoing"
  >,
  logger: Logger,
): void {
  keyring.verifyIncoming = encryptVerifyIncoming;
  keyring.verifyOutgoing = encryptVerifyOutgoing;
  if (!encryptVerifyOutgoing) {
    logger.log(LogLevel.warn, "agent: Gossip is not encrypted, because encrypt_verify_outgoing is false");
  }
  if (!encryptVerifyIncoming) {
    const text = "agent: Unencrypted gossip is accepted, because encrypt_verify_incoming is false";
    logger.log(LogLevel.warn, text);
  }
}
