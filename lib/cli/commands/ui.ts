import { AccessTokens } from "../../access/access_tokens.ts";
import { resolveListenAddress } from "../../agent/config/address_choice.ts";
import { encodeBase64 } from "../../base/go_base64.ts";
import { splitHostPort, unixPath, withLoopback } from "../../base/host_port.ts";
import { HttpServer } from "../../http/http_server.ts";
import { RpcSource } from "../../http/rpc_source.ts";
import type { Platform } from "../../platform/platform.ts";
import { type CommandContext, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { hashicorpReport } from "../health/agent_reports.ts";
import { foreignDiagnosis } from "../health/foreign_diagnosis.ts";
import { interruptible } from "../interruptible.ts";
import {
  adviseOnToken,
  connectToAgent,
  NOT_CONNECTED,
  RPC_FLAGS,
  rpcAddress,
  rpcToken,
} from "../rpc_options.ts";

const LOOPBACK = "127.0.0.1";
/** The default address of the dashboard. With port 0, the system chooses a free port. */
const DEFAULT_ADDRESS = `${LOOPBACK}:0`;

/** Serves the dashboard until the user interrupts the command. */
export default defineCommand(
  {
    name: "ui",
    args: "[options]",
    ignoresArguments: true,
    about: [
      "Serves the dashboard: a page with the problems, the members, the latest events and a map of the cluster. Prints its address, and runs until Ctrl-C. The page shows the cluster as the running agent sees it.",
      "If the agent has an RPC token, the page asks for it.",
    ],
    flags: [
      flag(
        "http-addr",
        "text",
        `=${DEFAULT_ADDRESS}`,
        "The address of the page. The default is a free port. Without a host (':8080') it is the loopback address, which only this host can reach.",
      ),
      ...RPC_FLAGS,
    ],
  },
  (context) => interruptible(context.platform, () => 0, () => serve(context)),
);

async function serve(context: CommandContext): Promise<number> {
  const { platform } = context;
  const source = new RpcSource(() => connectToAgent(context), platform.clock, {
    report: hashicorpReport,
    diagnose: foreignDiagnosis,
  });
  // This first request makes the command fail at once if the agent's address or the token is wrong.
  await orFail(NOT_CONNECTED, source.report()).catch((error) => {
    adviseOnToken(context, error);
    throw error;
  });
  // File permissions protect a Unix socket, but every user of the host can open the page. So the page asks for a token.
  const isProtected = rpcToken(context) === "" && unixPath(rpcAddress(context)) !== undefined;
  const token = isProtected ? randomToken(platform) : rpcToken(context);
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

async function startServer(source: RpcSource, context: CommandContext, token: string): Promise<HttpServer> {
  const { flags, platform } = context;
  const text = withLoopback(flags.text("http-addr") ?? DEFAULT_ADDRESS);
  const address = await resolveListenAddress(text, platform);
  return await HttpServer.start(source, platform, {
    ...address,
    access: AccessTokens.of(token),
    names: [splitHostPort(text).host.toLowerCase()],
  });
}
