/**
 * The restores in backup.md bring back a host's `.env`, whichever version made the backup. No other host has the files.
 * tests/systems/guides_long_test.ts runs the page's own commands.
 */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { equal } from "../support/assert.ts";
import { allAlive, allPrint } from "../support/deploy_hosts.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { testReleased } from "./released.ts";
import { shell } from "./stored/host.ts";

const RESTORES: Record<string, (site: Site) => Promise<void>> = {
  async "the whole cluster"(site) {
    const { lb, web } = site;
    for (const host of [lb, web]) await site.restore(host, "snapshot*");
    await allAlive([lb, web]);
    await site.rollOut("v2");
    await lb.run("rollback", "-observe=0", "shop", "v1");
    equal(await web.ran(), "v2:two:new v1:one:new");
  },

  async "an application's only host"(site) {
    await site.replaceWeb();
    await site.restore(site.web, "snapshot.files snapshot.extra", "snapshot.deployed snapshot.events");
    equal(await site.web.reaches("v2:two:new"), "v2:two:new");
    await site.rollOut("v3", await site.file("app", "three"));
    equal(await site.web.ran(), "v2:two:new v3:three:new");
  },

  async "an application's only host, with its records"(site) {
    await site.replaceWeb();
    await site.restore(site.web, "snapshot.files snapshot.deployed snapshot.extra", "snapshot.events");
    await allAlive([site.lb, site.web]);
    await site.rollOut("v2", "-retain");
    equal(await site.web.ran(), "v2:two:new");
  },
};

for (const [index, [what, restore]] of Object.entries(RESTORES).entries()) {
  for (const maker of ["theirs", "ours"] as const) {
    testReleased(
      `a backup by ${maker === "ours" ? "this" : "the released"} version restores ${what}`,
      (programs) =>
        withServiceHosts(`127.189.${index}`, async (add) => {
          const site = new Site(add("lb"), add("web"), programs.ours);
          await site.deployAndBackUp(programs[maker]);
          await restore(site);
        }),
    );
  }
}

/** Only `web` runs the application. Each run leaves its payload, its code and its secret, such as `v1:one:old`. */
class Site {
  constructor(readonly lb: ServiceHost, readonly web: ServiceHost, readonly ours: string) {}

  /** Leaves `lb` running on our version, and `web` stopped and wiped. */
  async deployAndBackUp(binary: string): Promise<void> {
    const { lb, web } = this;
    for (const host of [lb, web]) await this.#boot(host, binary);
    await allAlive([lb, web]);
    await this.rollOut("v1", "-retain", await this.file("app", "one"), await this.file(".env", "old"));
    await this.rollOut("v2", "-retain", await this.file("app", "two"), await this.file(".env", "new"));
    await allPrint([lb, web], /^v2/, "retained", "shop");
    for (const host of [web, lb]) {
      await host.agent.signal("SIGTERM");
      await shell(host.directory, "rm -f ran; cp -a . ../$(basename $PWD).backup; rm -rf snapshot.files");
    }
    await shell(web.directory, "rm snapshot*");
    await this.#boot(lb, this.ours);
  }

  /** Starts `web` with only its configuration and its key. */
  async replaceWeb(): Promise<void> {
    await this.#boot(this.web, this.ours);
    const isWaiting = () => this.web.agent.output.includes("is waiting for its files");
    await eventually("web misses the files", PATIENCE_MS, isWaiting);
  }

  async restore(host: ServiceHost, restored: string, deleted = ""): Promise<void> {
    await host.agent.signal("SIGTERM");
    const { directory } = host;
    await shell(`${directory}.backup`, `cp -a ${restored} ${directory}; cd ${directory}; rm -f ${deleted}`);
    await this.#boot(host, this.ours);
  }

  rollOut(version: string, ...flags: string[]): Promise<string> {
    return this.lb.run("rollout", "-observe=0", ...flags, "shop", version);
  }

  /** @returns the flag that sends the file. */
  async file(name: string, content: string): Promise<string> {
    await Deno.writeTextFile(`${this.lb.directory}/${name}`, content);
    return `-file=${this.lb.directory}/${name}`;
  }

  #boot(host: ServiceHost, binary: string): Promise<void> {
    const command = `cd "$SERF_FILES"; echo "$(cat):$(cat app):$(cat .env)" >> ${host.directory}/ran`;
    const handler = { command, events: ["user:shop"], retained: true, files: true };
    return host.boot(binary, { event_handlers: host === this.web ? [handler] : [] });
  }
}
