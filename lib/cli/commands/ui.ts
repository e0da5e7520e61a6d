/** Implements `serf ui`, which serves the web dashboard for a running agent. */
import { AccessTokens } from "../../access/access_tokens.ts";
import { resolveListenAddress } from "../../agent/config/address_choice.ts";
import { encodeBase64 } from "../../base/base64.ts";
import { errorText } from "../../base/error_text.ts";
import { splitHostPort, unixPath, withLoopback } from "../../base/host_port.ts";
import type { Diagnosis } from "../../doctor/finding.ts";
import { withAgeWarning } from "../../doctor/unchecked.ts";
import { HttpServer, type HttpServerOptions } from "../../http/http_server.ts";
import { RpcSource } from "../../http/rpc_source.ts";
import { Visitors } from "../../http/visitors.ts";
import type { Platform } from "../../platform/platform.ts";
import { RpcClient } from "../../rpc/rpc_client.ts";
import { RpcErrorText } from "../../rpc/rpc_error.ts";
import { RELEASE } from "../../version.ts";
import { type CommandContext, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { hashicorpReport } from "../diagnostics/agent_reports.ts";
import { foreignDiagnosis } from "../diagnostics/foreign_diagnosis.ts";
import { interruptible } from "../interruptible.ts";
import {
  adviseOnConnection,
  adviseOnToken,
  connectToAgent,
  givenToken,
  NOT_CONNECTED,
  RPC_FLAGS,
  rpcAddress,
} from "../rpc_options.ts";

const LOOPBACK = "127.0.0.1";
/** The default address of the dashboard. With port 0, the system chooses a free port. */
const DEFAULT_ADDRESS = `${LOOPBACK}:0`;

/** Serves the dashboard until the user interrupts the command. */
export default defineCommand<Platform>(
  {
    name: "ui",
    args: "[options]",
    ignoresArguments: true,
    about: [
      "Serves a web dashboard that shows problems, members, recent events and a map of the cluster, as the " +
      "running agent sees them. The command prints the dashboard's address, and runs until you press " +
      "Ctrl-C.",
      "If the agent uses tokens, the dashboard asks visitors for one. Any of the agent's tokens grants " +
      "read access. For more than read access, a visitor must enter the token that you passed to 'serf " +
      "ui'. If 'serf ui' picked up its token from a file automatically, it prints a random token to enter " +
      "instead. Without tokens, visitors on other hosts can only read, and don't see the output of handlers and " +
      "health checks.",
    ],
    flags: [
      flag(
        "http-addr",
        "text",
        `=${DEFAULT_ADDRESS}`,
        "The address to serve the dashboard on. By default, the command picks a free port. If you omit the " +
          "host, as in ':8080', the dashboard listens on the loopback address, which only this host can " +
          "reach.",
      ),
      ...RPC_FLAGS,
    ],
  },
  (context) => interruptible(context.platform, () => 0, () => serve(context)),
);

/** Adds a warning to the diagnoses of an agent that runs an earlier release. */
class DashboardSource extends RpcSource {
  override async diagnose(...args: Parameters<RpcSource["diagnose"]>): Promise<Diagnosis> {
    return withAgeWarning(await super.diagnose(...args), RELEASE);
  }
}

async function serve(context: CommandContext<Platform>): Promise<number> {
  const { platform } = context;
  const address = rpcAddress(context);
  let hasToken: boolean | undefined;
  const connect = async () => {
    // An unauthenticated dashboard must not gain privileges from a token that appears after the agent restarts.
    if (hasToken === false) return await RpcClient.connect(platform, rpcAddress(context), "");
    const client = await connectToAgent(context);
    hasToken ??= client.hasToken;
    return client;
  };
  const source = new DashboardSource(connect, platform.clock, {
    report: hashicorpReport,
    diagnose: foreignDiagnosis,
  });
  // Make a request now, so that the command fails immediately if the agent's address or the token is wrong.
  await orFail(NOT_CONNECTED, source.report()).catch((error) => {
    adviseOnConnection(context, error);
    adviseOnToken(context, error);
    throw error;
  });
  // File permissions protect a Unix socket or an automatically discovered token, but any local user can open the
  // dashboard. In those cases, protect it with a random token.
  const given = givenToken(context) ?? "";
  const isProtected = given === "" && (hasToken || unixPath(address) !== undefined);
  const token = isProtected ? randomToken(platform) : given;
  const { url } = await orFail("Error starting the dashboard", startServer(source, context, token));
  platform.ui.out(`Dashboard: ${url}/ui/ (Ctrl-C ends it)\n`);
  if (isProtected) platform.ui.out(`The page asks for this token: ${token}\n`);
  return await new Promise<never>(() => {});
}

function randomToken({ random }: Platform): string {
  const bytes = new Uint8Array(16);
  random.fill(bytes);
  return encodeBase64(bytes);
}

/** Accepts `token`, and any other tokens that the agent accepts. */
function accessRules(
  context: CommandContext<Platform>,
  token: string,
): Pick<HttpServerOptions, "access" | "admit" | "tokenStep"> {
  if (token === "") {
    return {
      access: AccessTokens.of(token),
      tokenStep: "Give the agent a token, restart 'serf ui' with it, and send it",
    };
  }
  const visitors = new Visitors(
    token,
    async (other) => await RpcClient.connect(context.platform, rpcAddress(context), other),
  );
  return { access: visitors.access, admit: (other) => visitors.admit(other) };
}

/** A token that a visitor enters would not help, because `serf ui` asks the agent with its own. */
function tokenAdvice(error: unknown): string | undefined {
  const text = errorText(error);
  const what = text.includes(RpcErrorText.authRequired)
    ? "requires a token"
    : text.includes(RpcErrorText.invalidToken) && "rejects the token of 'serf ui'";
  return what ? `The agent now ${what}. Restart 'serf ui' with one of the agent's tokens.` : undefined;
}

async function startServer(
  source: RpcSource,
  context: CommandContext<Platform>,
  token: string,
): Promise<HttpServer> {
  const { flags, platform } = context;
  const text = withLoopback(flags.text("http-addr") ?? DEFAULT_ADDRESS);
  const address = await resolveListenAddress(text, platform);
  return await HttpServer.start(source, platform, {
    ...address,
    ...accessRules(context, token),
    explain: tokenAdvice,
    names: [splitHostPort(text).host.toLowerCase()],
  });
}
