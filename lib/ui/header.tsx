/** The dashboard header, which shows the connection status and which agent is serving the page. */
import { encryptionOf, type EncryptionState } from "../report/encryption.ts";
import type { ClusterState } from "./cluster.ts";
import { clockText } from "./format.ts";
import { Icon } from "./icons.tsx";

const LINK_TEXT: Readonly<Record<ClusterState["link"], string>> = {
  connecting: "Connecting\u2026",
  live: "Live",
  lost: "Disconnected",
  locked: "Locked",
};

const ENCRYPTION_TEXT: Readonly<Record<EncryptionState, string>> = {
  none: "not encrypted",
  not_enforced: "encryption not enforced",
  enforced: "encrypted",
  unknown: "has an encryption key",
};

export function Header({ state: { self, link, linkError, lostAtMs } }: { state: ClusterState }) {
  return (
    <header class="top">
      <h1>serf{self?.cluster !== undefined && <bdi title="The name of the cluster">@{self.cluster}</bdi>}</h1>
      {self !== undefined && (
        <p>
          <b>
            <bdi>{self.name}</bdi>
          </b>{" "}
          <span>{self.address}</span>
          {self.version !== "" && <span>version {self.version}</span>}
          <span class={`encryption is-${encryptionOf(self)}`}>{ENCRYPTION_TEXT[encryptionOf(self)]}</span>
        </p>
      )}
      <p class={`connection is-${link}`} role="status">
        <Icon name={link === "live" ? "alive" : link === "lost" ? "failed" : "left"} />{" "}
        <span>
          {LINK_TEXT[link]}
          {link === "lost" && lostAtMs > 0 && `, as of ${clockText(lostAtMs, Date.now())}`}
        </span>
      </p>
      {link === "lost" && (
        <p class="reason" role="status">{linkError.replace(/^./, (first) => first.toUpperCase())}</p>
      )}
    </header>
  );
}
