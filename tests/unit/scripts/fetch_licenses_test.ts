import { fetchLicenses, linkedLicenses } from "../../../scripts/build/notices/fetch_licenses.ts";
import { NOTICES } from "../../../scripts/build/notices/notices_file.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { deepEqual, equal, match, rejects } from "../../support/assert.ts";

Deno.test("THIRD_PARTY_LICENSES links to the license of each runtime component", () => {
  const notices = Deno.readTextFileSync(`${ROOT}/${NOTICES}`);
  const names = linkedLicenses(notices).map(({ name }) => name);
  deepEqual(names.filter((name) => /^(?:Deno|V8|ICU)$/.test(name)), ["Deno", "V8", "ICU"]);
  equal(names.length, notices.match(/^ {4}License: /gm)!.length);
});

Deno.test("every license link names a version tag or a commit, because a branch can lose the file", () => {
  for (const { url } of linkedLicenses(Deno.readTextFileSync(`${ROOT}/${NOTICES}`))) {
    const [, , , revision] = new URL(url).pathname.split("/");
    match(revision, /^(?:[0-9a-f]{40}|[a-z-]*\d+(?:\.\d+)+)$/, url);
  }
});

Deno.test("each linked license is downloaded, and a broken link is an error", async () => {
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, ({ url }) => {
    const text = url.endsWith("link") ? "../LICENSE" : `Copyright ${url.at(-1)}`;
    return new Response(text, { status: url.endsWith("gone") ? 404 : 200 });
  });
  const entry = (name: string) =>
    `${name}\n    License: MIT\n    http://127.0.0.1:${server.addr.port}/${name}\n\n`;
  for (const name of ["gone", "link"]) await rejects(fetchLicenses(entry(name)), /Correct the link/);
  match(await fetchLicenses(entry("a") + entry("b")), /\nCopyright a\n[^]*\nCopyright b\n$/);
});

Deno.test("one run reports every bad link, even if the server fails afterwards", async () => {
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, ({ url }) => {
    return new Response("Copyright", { status: Number(url.slice(-3)), headers: { "Retry-After": "600" } });
  });
  const failuresOf = async (...statuses: number[]) => {
    const entries = statuses.map((status) => `a\n    http://127.0.0.1:${server.addr.port}/${status}\n`);
    const message = await fetchLicenses(entries.join("")).catch(String);
    return message.split("\n").map((line) => /\(status (\d+)\)/.exec(line)?.[1]);
  };
  deepEqual(await failuresOf(404, 200, 410, 200), ["404", "410"]);
  deepEqual(await failuresOf(404, 429, 410), ["404", "429"]);
});

const NOW_MS = Date.UTC(2027, 0, 1);

type Failure = readonly [status: number, retryAfter?: string];

/** Downloads one license from a server that fails with each of `failures`, and then succeeds. */
async function downloadAfter(...failures: Failure[]) {
  let requests = 0;
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => {
    const [status, retryAfter] = failures[requests++] ?? [200];
    const headers = retryAfter === undefined ? {} : { "Retry-After": retryAfter };
    // Error pages often have a copyright line too.
    return new Response(`Copyright ${status}`, { status, headers });
  });
  const waitedSeconds: number[] = [];
  const waiter = {
    nowMs: () => NOW_MS,
    wait: (ms: number) => Promise.resolve(void waitedSeconds.push(ms / 1000)),
  };
  const notices = `a\n    http://127.0.0.1:${server.addr.port}/a\n`;
  const result = await fetchLicenses(notices, waiter).catch(String);
  equal(requests, waitedSeconds.length + 1, "one wait before each retry");
  return { result, waitedSeconds };
}

function dateIn(seconds: number): string {
  return new Date(NOW_MS + seconds * 1000).toUTCString();
}

Deno.test("a license download is retried with exponential backoff after a 429 or 5xx status", async () => {
  const { result, waitedSeconds } = await downloadAfter([429], [500], [503], [599]);
  match(result, /\/a\n\nCopyright 200\n$/);
  deepEqual(waitedSeconds, [5, 10, 20, 40]);
});

Deno.test("a license download is not retried after any other error status", async () => {
  for (const status of [403, 404, 499]) {
    const { result, waitedSeconds } = await downloadAfter([status, "1"]);
    match(result, new RegExp(`\\(status ${status}\\)\\. Correct the link`));
    deepEqual(waitedSeconds, []);
  }
});

Deno.test("if the server keeps failing, the error says to try again, not to correct the link", async () => {
  const { result } = await downloadAfter([503], [503], [503], [503], [429]);
  match(result, /^BuildError: could not download \S+\/a \(status 429\) in 5 attempts\. .* Try again later$/);
});

Deno.test("Retry-After lengthens the delay, as seconds or as a date, but never shortens it", async () => {
  const delays = { "60": 60, "300": 300, [dateIn(90)]: 90, "0": 5, [dateIn(-90)]: 5, "soon": 5, "-1": 5 };
  for (const [header, seconds] of Object.entries(delays)) {
    deepEqual((await downloadAfter([429, header])).waitedSeconds, [seconds], header);
  }
});

Deno.test("if Retry-After asks for more than 5 minutes, the download fails and says when to try again", async () => {
  for (const header of ["301", dateIn(301)]) {
    const { result, waitedSeconds } = await downloadAfter([503, header]);
    match(result, /^BuildError: .* limit of 5 minutes\. Try again in 6 minutes$/);
    deepEqual(waitedSeconds, []);
  }
});
