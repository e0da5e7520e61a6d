/** Tests the answers of the HTTP API. */
import { RELEASE } from "../../../lib/version.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { eventsOf, withServer } from "../../support/http_client.ts";
import { fakeMemberReport, fakeReport } from "../../support/fakes/http_source.ts";
import { eventually, PATIENCE_MS } from "../../lab/waiting.ts";

async function get(url: string): Promise<{ status: number; body: unknown }> {
  const response = await fetch(url);
  return { status: response.status, body: await response.json() };
}

function post(url: string, body: unknown): Promise<Response> {
  return fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
}

Deno.test("HTTP API: /readyz gives the reason while the agent is not ready", async () => {
  await withServer({}, async ({ url }, source) => {
    equal(await (await fetch(`${url}/readyz`)).text(), "ok\n");
    source.reason = "The agent has not joined its cluster yet.";
    const response = await fetch(`${url}/readyz`);
    equal(response.status, 503);
    equal(await response.text(), "The agent has not joined its cluster yet.\n");
  });
});

Deno.test("HTTP API: members are selected by status, name and all tags", async () => {
  await withServer({}, async ({ url }, source) => {
    const members = [
      fakeMemberReport("a", { tags: { role: "web", dc: "east=1" } }),
      fakeMemberReport("b", { tags: { role: "web" } }),
      fakeMemberReport("c", { status: "failed" }),
    ];
    source.current = fakeReport({ members });
    const names = async (query: string) => {
      const { body } = await get(`${url}/v1/members${query}`);
      return (body as { members: { name: string }[] }).members.map(({ name }) => name).join("");
    };
    equal(await names(""), "abc");
    equal(await names("?status=failed"), "c");
    equal(await names("?tag=role=web"), "ab");
    equal(await names("?tag=role=web&tag=dc=east%3D1"), "a");
    equal(await names("?name=b&status=alive"), "b");
    equal(await names("?tag=constructor="), "");
    deepEqual(await get(`${url}/v1/members?tag=role`), {
      status: 400,
      body: { error: "The 'tag' parameter must have the form 'key=value'." },
    });
  });
});

Deno.test("HTTP API: ?passing lists only the passing copies of a service", async () => {
  await withServer({}, async ({ url }, source) => {
    const withCopy = (name, state, more = {}) =>
      fakeMemberReport(name, { copies: [{ service: "web", value: "80", state, weight: 1 }], ...more });
    const others = [
      withCopy("b", "drained"),
      withCopy("c", "failing"),
      withCopy("d", "passing", { status: "failed" }),
    ];
    source.current = fakeReport({ members: [withCopy("a", "passing"), ...others] });
    const names = async (path: string) =>
      (await get(`${url}/v1/services${path}`)).body.services[0].copies.map(({ member }) => member).join("");
    for (const path of ["/web?passing=true", "/web?passing", "/web?passing=1", "?passing=True"]) {
      equal(await names(path), "a", path);
    }
    for (const path of ["/web", "/web?passing=false"]) equal(await names(path), "abcd");
    equal((await get(`${url}/v1/services/web?passing=maybe`)).status, 400);
    source.current = fakeReport({ members: others });
    equal(await names("/web?passing"), "");
  });
});

Deno.test("HTTP API: members are targets for Prometheus until they leave, with their tags as labels", async () => {
  await withServer({}, async ({ url }, source) => {
    const members = [
      fakeMemberReport("a", { tags: { role: "web", "data-center": "east" } }),
      fakeMemberReport("b", { tags: { role: "web" }, address: "[2001:db8::5]:7946", status: "failed" }),
      fakeMemberReport("c", { tags: { role: "web" }, status: "left" }),
      fakeMemberReport("d", { tags: { role: "db" } }),
      fakeMemberReport("e", { tags: { role: "web" }, address: ":0" }),
    ];
    source.current = fakeReport({ members });
    const a = {
      targets: ["127.0.33.1:9100"],
      labels: {
        __meta_serf_name: "a",
        __meta_serf_status: "alive",
        __meta_serf_tag_role: "web",
        __meta_serf_tag_data_center: "east",
      },
    };
    const b = {
      targets: ["[2001:db8::5]:9100"],
      labels: { __meta_serf_name: "b", __meta_serf_status: "failed", __meta_serf_tag_role: "web" },
    };
    const found = (query: string) => get(`${url}/v1/targets?${query}`);
    deepEqual(await found("port=9100&tag=role=web"), { status: 200, body: [a, b] });
    deepEqual((await found("port=9100&tag=role=web&tag=data-center=east")).body, [a]);
    const port = "The 'port' parameter must be a number from 1 to 65535.";
    const faults = {
      "": port,
      "port=0": port,
      "port=65536": port,
      "port=9e3": port,
      "port=1&port=2": "The 'port' parameter cannot be repeated.",
      "port=9100&tag=web": "The 'tag' parameter must have the form 'key=value'.",
      "port=9100&tags=role=web": "Unknown parameter 'tags'.",
    };
    for (const [query, error] of Object.entries(faults)) {
      deepEqual(await found(query), { status: 400, body: { error } });
    }
  });
});

Deno.test("HTTP API: one member is found by its name, whatever characters it has", async () => {
  await withServer({}, async ({ url }, source) => {
    const member = fakeMemberReport("rack/7 \u00e4");
    source.current = fakeReport({ members: [member] });
    deepEqual(await get(`${url}/v1/members/${encodeURIComponent(member.name)}`), {
      status: 200,
      body: member,
    });
    equal((await get(`${url}/v1/members/other`)).status, 404);
    equal((await get(`${url}/v1/members/%ff`)).status, 400);
  });
});

Deno.test("HTTP API: a recent diagnosis is reused, but not for a request that adds all=true", async () => {
  await withServer({}, async ({ url }, source) => {
    const first = await get(`${url}/v1/findings`);
    deepEqual(await get(`${url}/v1/findings`), first);
    equal(source.diagnoses, 1);
    deepEqual((await get(`${url}/v1/findings?all=true`)).body, {
      writtenAtMs: 2,
      findings: [],
      links: { a: [] },
      version: RELEASE,
    });
  });
});

Deno.test("HTTP API: the history of a period is found, and a wrong period is refused by name", async () => {
  await withServer({}, async ({ url }, source) => {
    const { body } = await get(`${url}/v1/history?since=90m&until=1.5s&member=web3`);
    deepEqual((body as { incidents: { about: string }[] }).incidents.map(({ about }) => about), ["b"]);
    // The members are not asked again for the second answer.
    for (let i = 0; i < 2; i++) equal((await get(`${url}/v1/history`)).status, 200);
    deepEqual(source.askedPeriods, [
      { beginAgeMs: 5_400_000, endAgeMs: 1_500, member: "web3" },
      { beginAgeMs: 86_400_000, endAgeMs: 0, member: "" },
    ]);
    const faults = {
      "since=tomorrow": "The 'since' parameter must be an age, such as 90m or 24h, or a time, such as 01:40.",
      "until=-1h": "The 'until' parameter must be an age, such as 90m or 24h, or a time, such as 01:40.",
      "since=1h&until=2h": "'since' must be in the past and earlier than 'until'.",
      "member=a&member=b": "The 'member' parameter cannot be repeated.",
      "name=web3": "Unknown parameter 'name'.",
      [`member=${"x".repeat(513)}`]: "The 'member' parameter is too long to be a member name.",
    };
    for (const [query, error] of Object.entries(faults)) {
      deepEqual(await get(`${url}/v1/history?${query}`), { status: 400, body: { error } });
    }
    equal(source.askedPeriods.length, 2);
    const query = "since=2026-01-02T01:40:00Z&until=2026-01-02T02:10:00Z";
    for (let i = 0; i < 2; i++) equal((await get(`${url}/v1/history?${query}`)).status, 200);
    equal(source.askedPeriods.length, 3);
    const { beginAgeMs, endAgeMs } = source.askedPeriods[2]!;
    deepEqual([beginAgeMs - endAgeMs, endAgeMs > 0], [1_800_000, true]);
  });
});

Deno.test("HTTP API: clients get events while they are connected, and the source is watched only then", async () => {
  await withServer({}, async ({ url }, source) => {
    const counts: number[] = [];
    source.onWatchers = (count) => counts.push(count);
    const event = { atMs: 1, event: "user", name: "deploy", payload: "djI=", lTime: 7 } as const;
    const streams = await Promise.all([1, 2].map(async () => eventsOf(await fetch(`${url}/v1/events`))));
    source.emit(event);
    for (const stream of streams) deepEqual((await stream.next()).value, { event: "user", data: event });
    for (const stream of streams) await stream.return(undefined);
    // The server detects that a client has disconnected only when it writes to the client.
    await eventually("the watchers are gone", PATIENCE_MS, () => {
      source.emit(event);
      return counts.at(-1) === 0;
    }, 1);
    deepEqual(counts, [1, 0]);
  });
});

Deno.test("HTTP API: a proxy such as nginx passes events on at once", async () => {
  await withServer({}, async ({ url }) => {
    const { headers, body } = await fetch(`${url}/v1/events`);
    equal(headers.get("x-accel-buffering"), "no");
    await body!.cancel();
  });
});

Deno.test("HTTP API: / and /ui lead to the dashboard, even behind a proxy that adds a prefix", async () => {
  await withServer({}, async ({ url }) => {
    for (const path of ["/", "/ui"]) {
      const redirect = await fetch(url + path, { redirect: "manual" });
      equal(redirect.status, 302);
      equal(redirect.headers.get("location"), "ui/");
      const page = await fetch(url + path);
      equal(page.url, `${url}/ui/`);
      await Promise.all([redirect.text(), page.text()]);
    }
    const refused = await fetch(`${url}/`, { method: "POST" });
    equal(refused.status, 404);
    await refused.text();
  });
});

Deno.test("HTTP API: event streams end when the agent ends, and can begin again", async () => {
  await withServer({}, async ({ url }, source) => {
    const stream = eventsOf(await fetch(`${url}/v1/events`));
    source.endWatching();
    equal((await stream.next()).done, true);
    const next = eventsOf(await fetch(`${url}/v1/events`));
    source.emit({ atMs: 2, event: "member-join", members: [] });
    equal((await next.next()).value?.event, "member-join");
    await next.return(undefined);
  });
});

Deno.test("HTTP API: a user event is sent, coalesced unless told otherwise", async () => {
  await withServer({}, async ({ url }, source) => {
    equal((await post(`${url}/v1/events`, { name: "deploy", payload: "djI=" })).status, 204);
    equal((await post(`${url}/v1/events`, { name: "each", coalesce: false })).status, 204);
    deepEqual(source.sentEvents, [
      { name: "deploy", payload: Uint8Array.of(0x76, 0x32), coalesce: true },
      { name: "each", payload: new Uint8Array(0), coalesce: false },
    ]);
    source.failure = new Error("user event exceeds configured limit of 512 bytes before encoding");
    const refused = await post(`${url}/v1/events`, { name: "large" });
    equal(refused.status, 400);
    match((await refused.json()).error, /exceeds configured limit/);
  });
});

Deno.test("HTTP API: the results of a query arrive as events", async () => {
  await withServer({}, async ({ url }, source) => {
    source.answerQuery = (onResult) => {
      const payload = new Uint8Array(0);
      onResult({ type: "ack", from: "a", payload });
      onResult({ type: "response", from: "a", payload: Uint8Array.of(0x6f, 0x6b) });
      onResult({ type: "done", from: "", payload });
    };
    const response = await post(`${url}/v1/queries`, { name: "load", tags: { role: "web" }, timeoutMs: 500 });
    const results = await Array.fromAsync(eventsOf(response));
    deepEqual(results, [
      { event: "ack", data: { from: "a", payload: "" } },
      { event: "response", data: { from: "a", payload: "b2s=" } },
      { event: "done", data: {} },
    ]);
    const [query] = source.sentQueries;
    deepEqual([query!.name, query!.nodes, [...query!.tags], query!.timeoutMs], [
      "load",
      [],
      [["role", "web"]],
      500,
    ]);
  });
});

Deno.test("HTTP API: a query ends when its client is gone", async () => {
  await withServer({}, async ({ url }, source) => {
    let answer = () => {};
    source.answerQuery = (onResult) => {
      answer = () => onResult({ type: "ack", from: "a", payload: new Uint8Array(0) });
    };
    const results = eventsOf(await post(`${url}/v1/queries`, { name: "load" }));
    answer();
    equal((await results.next()).value?.event, "ack");
    await results.return(undefined);
    await eventually("the query is cancelled", PATIENCE_MS, () => {
      answer();
      return source.cancelled > 0;
    }, 1);
  });
});

Deno.test("HTTP API: an invalid body is refused with one sentence", async () => {
  await withServer({}, async ({ url }, source) => {
    const faults: [unknown, string][] = [
      [{}, "The body is missing the field 'name'."],
      [{ name: 3 }, "'name' must be of type string."],
      [{ name: "x", nodes: ["a", 1] }, "'nodes'[] must be of type string."],
      [{ name: "x", tags: { role: null } }, "'role' must be of type string."],
      [{ name: "x", timeoutMs: -1 }, "'timeoutMs' must be between 0 and 600000."],
      [{ name: "x", colour: "red" }, "The body has an unknown field 'colour'."],
      [{ name: "x", payload: "?" }, "'payload' is not valid base64: illegal base64 data at input byte 0."],
      [[], "The body must be a JSON object."],
      [7, "The body must be a JSON object."],
    ];
    for (const [body, error] of faults) {
      const response = await post(`${url}/v1/queries`, body);
      deepEqual([response.status, await response.json()], [400, { error }]);
    }
    deepEqual(source.sentQueries, []);
  });
});

Deno.test("retained values are set, listed and deleted", async () => {
  await withServer({}, async ({ url }) => {
    const call = async (method: string, path = "", body?: object) => {
      const headers = { "content-type": "application/json" };
      const response = await fetch(`${url}/v1/retained${path}`, {
        method,
        headers,
        ...body && { body: JSON.stringify(body) },
      });
      return `${response.status} ${(await response.text()).trim()}`;
    };
    equal(await call("POST", "", { name: "a/b", payload: "eA==" }), "204 ");
    match(await call("POST", "", { name: "c", payload: "?" }), /^400 .*base64/);
    deepEqual(JSON.parse((await call("GET")).slice(4)).values, [{
      name: "a/b",
      payload: "eA==",
      from: "a",
      atMs: 1,
    }]);
    equal(await call("DELETE", "/a%2Fb"), "204 ");
    match(await call("DELETE", "/a%2Fb"), /^404 /);
  });
});
