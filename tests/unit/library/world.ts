/** Programs in a simulated network: members, or clients that each have a whole agent. */
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { type Client, connectClient } from "../../../lib/library/client.ts";
import type { ClusterEvent } from "../../../lib/library/cluster.ts";
import { type Member, startMember } from "../../../lib/library/member.ts";
import type { MemberOptions } from "../../../lib/library/member_options.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";
import { connectionPair, type FakeConnection, FakeListener } from "../../support/fakes/rpc_stream.ts";

export type Kind = "Member" | "Client";

export class World {
  readonly platform = new FakePlatform();
  /** The lines of all logs from the level `warn` on. */
  readonly lines: string[] = [];
  readonly agents = new Map<string, Agent>();
  /** The agents' ends of the connections of the clients. */
  readonly connections: FakeConnection[] = [];
  #hosts = 0;

  constructor(readonly kind: Kind) {
    this.platform.isTimeVirtual = false;
  }

  /** Starts an agent on the next host, from 10.0.0.1 on. It joins the first one. */
  async startAgent(name: string, options: object): Promise<{ agent: Agent; platform: FakePlatform }> {
    const { bind, join } = this.#nextHost();
    const config = JSON.stringify({ node_name: name, bind, ...options });
    const platform = new FakePlatform({ network: this.platform.network, files: { "/serf.json": config } });
    const settings = readSettings({ configPaths: ["/serf.json"] }, platform, () => {});
    const agent = await Agent.create(await resolveConfig(settings, platform, () => {}), platform);
    this.agents.set(name, agent);
    if (join.length > 0) await this.wait(agent.join(join, false).catch(() => {}));
    return { agent, platform };
  }

  /** Like {@linkcode startAgent}, for a program. */
  async start(name: string, options: MemberOptions = {}, kind = this.kind): Promise<Member | Client> {
    const log = (level: string, text: string) => void (level !== "info" && this.lines.push(text));
    if (kind === "Member") {
      return await this.wait(startMember({ name, ...this.#nextHost(), log, ...options }, this.platform));
    }
    const { messageBytesMax: user_event_size_limit, encryptKey: encrypt_key, label } = options;
    const { agent, platform } = await this.startAgent(name, { user_event_size_limit, encrypt_key, label });
    const listener = new FakeListener();
    new RpcServer(agent, platform.clock, listener, { access: AccessTokens.of(""), clientsMax: 10 }).start();
    platform.dialStream = () => {
      const [client, server] = connectionPair();
      this.connections.push(listener.connect(server));
      return Promise.resolve(client);
    };
    return await this.wait(connectClient({ log }, platform));
  }

  wait<T>(promise: Promise<T>, limitMs?: number): Promise<T> {
    return inTime(this.platform, promise, limitMs);
  }

  pass(ms: number): Promise<void> {
    return pass(this.platform, ms);
  }

  /** @returns a list that gets the events from now on. */
  async follow(cluster: Member | Client): Promise<ClusterEvent[]> {
    const events: ClusterEvent[] = [];
    void (async () => {
      for await (const event of cluster.events()) events.push(event);
    })();
    await this.pass(100);
    return events;
  }

  #nextHost(): { bind: string; join: string[] } {
    return { bind: `10.0.0.${++this.#hosts}`, join: this.#hosts > 1 ? ["10.0.0.1"] : [] };
  }
}

/** Defines a test for members, and one for clients. */
export function testBoth(title: string, test: (world: World) => Promise<void>): void {
  for (const kind of ["Member", "Client"] as const) {
    Deno.test(`${kind}: ${title}`, () => test(new World(kind)));
  }
}
