/** Changes and lists the encryption keys of the cluster, and logs each request. See interfaces.md 7. */
import { type Logger, LogLevel } from "../base/ports.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { KeyManager, KeyResult } from "../serf/keys/key_manager.ts";
import { decodeGoBase64 } from "../base/go_base64.ts";
import type { AgentSettings } from "./config/agent_config.ts";
import type { NextStart } from "../report/next_start.ts";
import { keyFingerprint } from "./diagnosis/key_fingerprint.ts";
import type { PacedTrial } from "./diagnosis/paced_trial.ts";
import type { RotatedKeys } from "./rotated_keys.ts";

const CONFIGURED_TEXT = "The configuration still has an old key. Write the new key into it";

/** Logs each request to change or list the encryption keys, and passes it to Serf. */
export class AgentKeys {
  readonly #logger: Logger;
  readonly #keys: KeyManager;

  constructor(logger: Logger, keys: KeyManager) {
    this.#logger = logger;
    this.#keys = keys;
  }

  /** For an agent without a keyring file: warns after each change until the configuration has the primary key. */
  watchConfiguredKey(
    keyring: Keyring,
    rotated: RotatedKeys,
    nextStart: PacedTrial<NextStart | undefined>,
  ): void {
    this.#keys.warningOnChange = (key, done) => {
      const known = [key.slice(), ...keyring.list(), rotated.configured];
      void nextStart.runBriefly().then((next) => {
        // The configuration may have been given an earlier rotation's key, without a restart since.
        const configured = next?.keys[0] ?? keyFingerprint(rotated.configured);
        const found = known.find((each) => keyFingerprint(each) === configured);
        if (found !== undefined) rotated.configured = found;
        if (configured === keyFingerprint(keyring.primary)) return done("");
        const isBridged = found !== undefined && rotated.bridgesRestarts;
        done(isBridged ? CONFIGURED_TEXT : `${CONFIGURED_TEXT} before the agent restarts`);
      });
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
