/** Sends HTTP requests with any headers. With `fetch`, a test cannot choose some of them, such as `Host`. */
import { AccessTokens } from "../../lib/access/access_tokens.ts";
import { createPlatform } from "../../lib/platform/deno_platform.ts";
import { HttpServer, type HttpServerOptions } from "../../lib/http/http_server.ts";
import { FakeSource } from "./fakes/http_source.ts";

export const HOST = "127.0.0.1";

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

/** @param headers `Host` is added if it is missing. */
export async function send(
  port: number,
  request: string,
  headers: Readonly<Record<string, string>> = {},
  body = "",
): Promise<Answer> {
  const all = {
    Host: `${HOST}:${port}`,
    Connection: "close",
    "Content-Length": `${body.length}`,
    ...headers,
  };
  const head = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`).join("");
  const conn = await Deno.connect({ hostname: HOST, port });
  await conn.write(new TextEncoder().encode(`${request} HTTP/1.1\r\n${head}\r\n${body}`));
  const text = await new Response(conn.readable).text();
  const end = text.indexOf("\r\n\r\n");
  const [status, ...lines] = text.slice(0, end).split("\r\n");
  return {
    status: Number(status!.split(" ")[1]),
    headers: new Headers(lines.map((line): [string, string] => {
      const colon = line.indexOf(":");
      return [line.slice(0, colon), line.slice(colon + 1)];
    })),
    text: text.slice(end + 4),
  };
}

/** Runs a test with a server. */
export async function withServer(
  options: Partial<HttpServerOptions>,
  use: (server: HttpServer, source: FakeSource) => Promise<void>,
): Promise<void> {
  const source = new FakeSource();
  // Only the compiled program contains the dashboard. So the test uses an empty page.
  const platform = { ...createPlatform(), readDashboard: () => Promise.resolve(new Uint8Array()) };
  const server = await HttpServer.start(source, platform, {
    host: HOST,
    port: 0,
    access: AccessTokens.of(""),
    names: [],
    ...options,
  });
  try {
    await use(server, source);
  } finally {
    server.close();
  }
}

/** The events of a stream, as they arrive. */
export async function* eventsOf(response: Response): AsyncGenerator<{ event: string; data: unknown }> {
  let text = "";
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    for (let end = text.indexOf("\n\n"); end >= 0; end = text.indexOf("\n\n")) {
      const [, event, data] = /^event: (.*)\ndata: (.*)$/.exec(text.slice(0, end)) ?? [];
      text = text.slice(end + 2);
      if (event !== undefined) yield { event, data: JSON.parse(data!) };
    }
  }
}
