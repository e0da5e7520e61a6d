/**
 * Hosts on which an old release has set up the application `shop`, and deployed v1. Each archive in stored_apps has the
 * files that {@linkcode SET_UP} left with that release. From 2.0.0 on, `uploads` is a persisted path. To add an archive,
 * run `STORE_APP=serf_VERSION_amd64.deb deno test -A --no-check tests/systems/stored_apps.ts`.
 */
import { decodeBase64 } from "../../lib/base/base64.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { deploy, ROOT, testHost, WEB } from "./app_hosts.ts";
import { INSTALL } from "./service.ts";

const FOLDER = `${import.meta.dirname}/stored_apps`;
export const STORED_VERSIONS = [...Deno.readDirSync(FOLDER)].map(({ name }) => name.replace(".tar.gz", ""))
  .sort();

export const ADD = "serf app add shop web=8080/ worker";
const SET_UP = `serf init -access=group && systemctl restart serf && ${ADD}`;
export const PROCFILE =
  `${WEB}worker: v=$(cat index.html); trap 'echo stopped $v >>"$DATA_DIR/log"; exit' TERM; sleep infinity & wait\n`;
const ENV = `# a comment\nA="it's\\nnew"\nB=two\n`;
const PATHS =
  "etc/serf etc/systemd/system/shop[-.]* etc/systemd/system/*.wants/shop[-.]* var/lib/serf var/lib/serf-apps etc/serf-apps";

/** Installs our package, and starts the agent and the application on the files of an old release. */
export async function restoreApp(host: BootedDebian, shared: string, version: string): Promise<void> {
  await Deno.copyFile(`${FOLDER}/${version}.tar.gz`, `${shared}/stored.tar.gz`);
  await host.run(`set -e; ${INSTALL}; systemctl stop serf; rm -rf /var/lib/serf/*
    useradd --system --user-group --no-create-home --home-dir ${ROOT}/home --shell /usr/sbin/nologin app-shop
    tar -xzf /shared/stored.tar.gz -C /; systemctl daemon-reload
    cd /etc/systemd/system; systemctl start shop.*.socket serf shop-web shop-worker`);
  await host.untilSucceeds("serf services | xargs | grep -x 'shop-web 1 of 1 shop-worker 1 of 1'");
}

const STORED_PACKAGE = Deno.env.get("STORE_APP");
if (STORED_PACKAGE !== undefined) {
  testHost("store the files of an application", async (host, shared) => {
    await Deno.copyFile(STORED_PACKAGE, `${shared}/released.deb`);
    await host.run(`dpkg -i /shared/released.deb && ${SET_UP} && printf %s ${quoted(ENV)} >/root/.env`);
    await deploy(host, "v1", PROCFILE, "-file=.env");
    await host.run(`serf app run shop sh -c 'mkdir uploads; echo kept >uploads/photo' &&
      serf app persist shop uploads && systemctl start shop-web shop-worker`);
    await host.run(`systemctl stop serf && cd / && tar -czf /root/stored.tar.gz ${PATHS}`);
    const version = (await host.run("dpkg-deb -f /shared/released.deb Version")).trim();
    await Deno.writeFile(
      `${FOLDER}/${version}.tar.gz`,
      decodeBase64(await host.run("base64 /root/stored.tar.gz")),
    );
  });
}
