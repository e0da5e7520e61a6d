/** What a repeated `serf app add` does with the agent's file. */
import { hasSecret } from "../../../lib/agent/config/secrets.ts";
import { configText, processArguments } from "../../../lib/app/agent_config.ts";
import { parseApp } from "../../../lib/app/app.ts";
import { deepEqual, equal } from "../../support/assert.ts";

function added(processes: string, present = {}, { host = undefined, stopped = [] } = {}) {
  return JSON.parse(configText(parseApp("shop", processes.split(" "), host), present, stopped));
}

function edited() {
  const config = added("web=8080/health worker");
  const [web, address, worker] = config.checks;
  Object.assign(web, { timeout: "9s", explain: "mine", headers: { ...web.headers, Authorization: "x" } });
  Object.assign(web.tags, { www: "8080" });
  address.interval = "1m";
  worker.threshold = 5;
  Object.assign(config.event_handlers[0], { drain: "20s", check_timeout: "5m" });
  config.event_handlers[0].services.push("www");
  config.event_handlers.push("user:shop=notify");
  config.checks.push({ tags: { "shop-worker": "up" }, command: "queue-is-short" }, {
    tags: { db: "1" },
    tcp: ":1",
  });
  return { ...config, log_level: "debug" };
}

Deno.test("running app add again keeps all edits to the config file", () => {
  deepEqual(added("web=8080/health worker", edited()), edited());
  const own = { tags: { "shop-web": "80" }, command: "warm" };
  const { checks } = added("web=80");
  deepEqual(added("web=80", { checks: [own, ...checks] }).checks, [...checks, own]);
});

Deno.test("changing the list of processes updates only the settings that depend on it", () => {
  const config = added("web=127.0.0.1:81 mail", edited(), { stopped: ["shop-worker"] });
  deepEqual(config.checks, [
    {
      tags: { "shop-web": "81", www: "8080" },
      tcp: "127.0.0.1:81",
      interval: "1s",
      timeout: "9s",
      explain: "mine",
    },
    { ...added("web=127.0.0.1:81").checks[1], interval: "1m" },
    added("mail").checks[0],
    { tags: { db: "1" }, tcp: ":1" },
  ]);
  const [deploy, ...others] = edited().event_handlers;
  deepEqual(config.event_handlers, [{ ...deploy, services: ["shop-web", "shop-mail", "www"] }, ...others]);
});

Deno.test("an HTTP check sends the headers of a proxy, and keeps its Host header until -host is given again", () => {
  const headersOf = (present, host) => added("web=80/", present, { host }).checks[0].headers;
  const named = added("web=80/", {}, { host: "shop.example.com" });
  deepEqual(headersOf({}), { "X-Forwarded-Proto": "https" });
  deepEqual(headersOf(named), { "X-Forwarded-Proto": "https", Host: "shop.example.com" });
  deepEqual(headersOf(named, ""), { "X-Forwarded-Proto": "https" });
  equal(hasSecret({ checks: named.checks }), false);
  equal(hasSecret({ checks: edited().checks }), true);
});

Deno.test("the processes can be read back from the file, even after edits", () => {
  const read = (config, installed = [], restart = "") =>
    processArguments("shop", config, installed, restart).join(" ");
  const all = "web=8080/health?a=%20 admin=127.0.0.1:81 api=127.0.0.1:82/ raw=83 worker";
  equal(read(added(all)), all);
  const config = edited();
  config.checks.push({ tags: { "shop-db": "5432" }, tcp: ":5432" });
  equal(read(config), "web=8080/health worker");
  // An old config file has no address check for a process on loopback.
  const older = { checks: [{ tags: { "shop-web": "81" }, tcp: "127.0.0.1:81", explain: "mine" }] };
  equal(read(older, ["shop-web"], 'jobs= code=0\nrestart web "" & jobs="$jobs $!"'), "web=127.0.0.1:81");
  // The oldest have neither address checks nor that script.
  equal(read(older, ["shop-web"]), "web=81");
});

Deno.test("the address check keeps the -proxy flag", () => {
  const config = added("web=127.0.0.1:81");
  config.checks[1].command += " -proxy";
  deepEqual(processArguments("shop", config, []), ["web=127.0.0.1:81"]);
  const { checks } = JSON.parse(configText(parseApp("shop", ["web=82"]), config, []));
  equal(checks[1].command, "/etc/serf-apps/shop/address web 82 -proxy");
});
