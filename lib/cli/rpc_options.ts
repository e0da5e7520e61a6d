/** Flags and functions for commands that connect to an agent over RPC. */
import { DEFAULT_RPC_ADDRESS, hasServiceUnit } from "../access/clusters.ts";
import { readSecretFile } from "../access/secret_file.ts";
import {
  findToken,
  HOW_TO_GET_A_TOKEN,
  issuerAddress,
  NEEDS_ROLE,
  TOKEN_FILES,
  tokenDirectory,
  type TokenHost,
} from "../access/token_files.ts";
import { looksLikeToken } from "../access/misplaced_secret.ts";
import { sleep } from "../support/timing.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { unicodePattern } from "../base/unicode_pattern.ts";
import type { ClientPlatform } from "../platform/platform.ts";
import { connectWithFoundToken } from "../rpc/local_login.ts";
import { clustersInsteadOf, type LocalAgent, StoppedClusterError } from "../rpc/named_agent.ts";
import { CLIENT_CLOSED, RpcClient } from "../rpc/rpc_client.ts";
import { RpcErrorText } from "../rpc/rpc_error.ts";
import { chosenAgent, chosenCluster, clusterFlag } from "./chosen_agent.ts";
import { type CommandContext, CommandFailure, orFail } from "./command.ts";
import { flag, type FlagSpec } from "./flags.ts";
import { printable } from "./output.ts";

/** How long a command that makes changes waits for an agent that is still starting. */
const START_MS_MAX = 1_000;
const START_POLL_MS = 50;

/** Matches an address with stray quotes or spaces. A socket path can contain them, but rarely at either end. */
const STRAY_QUOTE = unicodePattern(
  String.raw`^[\s\p{Quotation_Mark}]|[\s\p{Quotation_Mark}]$|^(?!unix:).*[\s\p{Quotation_Mark}]`,
);

/** Matches the error that the agent returns when it denies a request from a client with no token (audit_log.ts). */
const GUEST_REFUSAL = new RegExp(String.raw`${NEEDS_ROLE} \w+\. (?!The role of)`);

const PASS_TOKEN =
  "The agent requires a token. Put it in SERF_RPC_AUTH, set SERF_RPC_AUTH_FILE to a file that " +
  "contains it, or use -rpc-auth";

/** The error message prefix for a failed connection. */
export const NOT_CONNECTED = "Error connecting to Serf agent";

/** The flags shared by all commands that connect to an agent. */
export const RPC_FLAGS: readonly FlagSpec[] = [
  clusterFlag(
    "Which cluster to use, if this host belongs to several. 'default' selects the cluster run by the plain " +
      "'serf' systemd service. Overrides SERF_CLUSTER and SERF_RPC_ADDR.",
  ),
  flag(
    "rpc-addr",
    "text",
    `=${DEFAULT_RPC_ADDRESS}`,
    "The agent's RPC address: 'host:port' or 'unix:/path/to/socket'. Overrides SERF_RPC_ADDR.",
  ),
  {
    ...flag(
      "rpc-auth",
      "text",
      '=""',
      "The token to send if the agent uses tokens. For example, pass the value of 'rpc_auth'. Every user " +
        "on the host can see this flag's value. It is safer to put the token in the SERF_RPC_AUTH " +
        "environment variable, or to set SERF_RPC_AUTH_FILE to the path of a file that contains the token. " +
        "If you use none of these three methods, the command looks for a token in SERF_TOKEN_DIR or " +
        "/run/serf.",
    ),
    isSecret: true,
  },
];

/** The `-format` flag, for commands that can print JSON. */
export const FORMAT_FLAG: FlagSpec = flag(
  "format",
  "text",
  "",
  "The output format: text or json. The default is text.",
  ["text", "json"],
);

/**
 * Reads the RPC token from the file that the environment variable SERF_RPC_AUTH_FILE names.
 * @returns undefined if the variable is not set.
 * @throws {CommandFailure} if the file cannot be read.
 */
function tokenFromFile(platform: ClientPlatform): string | undefined {
  const path = platform.env("SERF_RPC_AUTH_FILE");
  if (path === undefined || path === "") return path;
  try {
    return readSecretFile(path, platform.files);
  } catch (error) {
    if (looksLikeToken(path) && attempt(() => platform.files.stat(path)) === undefined) {
      throw new CommandFailure(
        "SERF_RPC_AUTH_FILE is not the path of a file, and looks like a token. Put the token in SERF_RPC_AUTH",
      );
    }
    throw new CommandFailure(`Error reading SERF_RPC_AUTH_FILE: ${errorText(error)}`, { cause: error });
  }
}

/**
 * Reads an environment variable, but ignores a token that a script copied from the token directory for another client.
 * Like the token file, that token is meant only for the issuing agent, and the script may be connecting to another.
 */
function userVariable({ flags, platform }: CommandContext, name: string): string | undefined {
  const value = platform.env(name);
  const mayAskAnother = platform.env("SERF_EVENT") ?? platform.env("SERF_CLUSTER") ?? flags.text("cluster");
  return mayAskAnother !== undefined && value === findToken(platform)?.token ? undefined : value;
}

/** Returns the RPC token from the flags or the environment. It may be "", and is undefined if none was given. */
export function givenToken(context: CommandContext): string | undefined {
  const { flags, platform } = context;
  const variable = userVariable(context, "SERF_RPC_AUTH");
  return flags.text("rpc-auth") ?? (variable || (tokenFromFile(platform) ?? variable));
}

/** Returns the agent's RPC address from the flags or the environment, or the default. @throws {CommandFailure} */
export function rpcAddress(context: CommandContext): string {
  return chosenAgent(context).address;
}

/** Connects to the agent, with the given token or with one from its `token_dir`. The caller closes the connection. */
export async function connectToAgent(
  context: CommandContext,
  { address, host }: LocalAgent = chosenAgent(context),
): Promise<RpcClient> {
  const { platform } = context;
  const token = givenToken(context);
  if (token === undefined) return await connectWithFoundToken(platform, host, address);
  return await RpcClient.connect(platform, address, token);
}

/**
 * Like {@linkcode connectToAgent}, but retries for up to a second. Used by commands that make changes, because service
 * managers and scripts often run them right after starting the agent, before it is listening.
 */
export function connectToStartingAgent(context: CommandContext): Promise<RpcClient> {
  return connectBefore(context.platform.clock.nowMs() + START_MS_MAX, context);
}

/** Like {@linkcode connectToAgent}, but waits until `endMs` for the agent to listen. */
export async function connectBefore(endMs: number, context: CommandContext): Promise<RpcClient> {
  const { clock } = context.platform;
  for (;;) {
    try {
      return await connectToAgent(context);
    } catch (error) {
      if (!isAbsence(error) || clock.nowMs() >= endMs) throw error;
    }
    await sleep(clock, START_POLL_MS);
  }
}

/** True if a connection failed because no agent is listening. For a Unix socket, the file is then often missing. */
export function isAbsence(error: unknown): boolean {
  if (error instanceof Error && error.cause instanceof StoppedClusterError) return true;
  return /\bdial .*(?:refused|no such file)/.test(errorText(error));
}

/** Prints advice after a failed connection. The error itself goes to standard output (interfaces.md 1.3). */
export function adviseOnConnection(context: CommandContext, failure: unknown): void {
  // If no agent could be selected, the error already includes advice.
  const address = agentIfChosen(context)?.address;
  if (address === undefined) return;
  const { flags, platform: { ui } } = context;
  if (STRAY_QUOTE().test(address)) {
    const source = flags.text("rpc-addr") === undefined ? "SERF_RPC_ADDR" : "-rpc-addr";
    ui.err(`Remove the quotes and spaces in the value of ${source}\n`);
  } else if (isAbsence(failure)) {
    ui.err(printable`No agent is running at ${address}. ${absenceAdvice(address, context.platform)}\n`);
  } else adviseOnPort(context, failure);
}

/**
 * A gossip port accepts the connection, and closes it when it reads the handshake. On port 7373, the likelier cause is
 * an agent that is stopping, or a tunnel with no agent behind it.
 */
function adviseOnPort(context: CommandContext, failure: unknown): void {
  if (errorText(failure) !== `${NOT_CONNECTED}: ${CLIENT_CLOSED}`) return;
  const address = agentIfChosen(context)?.address;
  // With `-cluster`, the address comes from the agent itself.
  if (address === undefined || /^unix:|:7373$/.test(address) || chosenCluster(context) !== undefined) return;
  context.platform.ui.err(
    printable`${address} closed the connection without a reply, so it may be the gossip port. ` +
      "Use the RPC port, which is 7373 by default\n",
  );
}

function absenceAdvice(address: string, host: TokenHost): string {
  const running = clustersInsteadOf(address, host);
  const status = hasServiceUnit(host) ? "Check the service with 'systemctl status serf'" : undefined;
  if (running === "") {
    return `${status ?? "Start one with 'serf agent'"}, or use -rpc-addr to connect to another address`;
  }
  const others = `Use -cluster to select a cluster that is running on this host: ${running}`;
  return status === undefined ? others : `${status}. ${others}`;
}

/** Prints advice if the agent rejected a command because of a missing or unknown token. */
export function adviseOnToken(context: CommandContext, error: unknown): void {
  const advice = tokenAdvice(context, errorText(error));
  if (advice !== undefined) context.platform.ui.err(`${advice}\n`);
}

function tokenAdvice(context: CommandContext, failure: string): string | undefined {
  const source = tokenSource(context);
  if (failure.endsWith(RpcErrorText.invalidToken)) {
    return `The agent does not know the token from ${
      source ?? "its 'token_dir'"
    }. Use a token from its configuration, such as 'rpc_auth'`;
  }
  if (failure.endsWith(RpcErrorText.authRequired)) {
    if (source === "-rpc-auth") return "-rpc-auth has no value. Check for an unset shell variable";
    return tokenIssuer(context) === undefined ? PASS_TOKEN : whyNoToken(context) ?? HOW_TO_GET_A_TOKEN;
  }
  if (!GUEST_REFUSAL.test(failure)) return undefined;
  const isExplained = failure.includes("SERF_TOKEN_DIR") && source === undefined &&
    tokenIssuer(context) === undefined;
  return isExplained ? undefined : whyNoToken(context);
}

/** Explains why no token from `token_dir` was sent, unless using sudo or joining the `serf` group would fix that. */
function whyNoToken(context: CommandContext): string | undefined {
  const source = tokenSource(context);
  if (source !== undefined) return `${source} is empty, so no token was sent. Remove it`;
  const issuer = tokenIssuer(context);
  if (issuer === undefined) return "No tokens were found. Set SERF_TOKEN_DIR to the agent's 'token_dir'";
  if (findToken(tokenHost(context)) === undefined) return undefined;
  const unset = context.platform.env("SERF_RPC_AUTH") === undefined ? "" : "unset SERF_RPC_AUTH and ";
  return printable`Your token is sent only to ${issuer}. Pass that address to -rpc-addr. ` +
    `To use another agent, ${unset}set SERF_TOKEN_DIR`;
}

/** Undefined if the options conflict, or if the selected cluster is unknown or its agent is stopped. */
function agentIfChosen(context: CommandContext): LocalAgent | undefined {
  try {
    return chosenAgent(context);
  } catch (error) {
    if (error instanceof CommandFailure) return undefined;
    throw error;
  }
}

function tokenHost(context: CommandContext): TokenHost {
  return agentIfChosen(context)?.host ?? context.platform;
}

/**
 * Returns the address of the agent that issued the tokens in the command's token directory. Checks that the tokens
 * exist, because a systemd service can publish its address there without any.
 */
export function tokenIssuer(context: CommandContext): string | undefined {
  const host = tokenHost(context);
  const hasTokens = attempt(() => host.files.stat(`${tokenDirectory(host)}/${TOKEN_FILES[0].name}`));
  return hasTokens && issuerAddress(host);
}

/** Returns the name of the flag or environment variable that {@linkcode givenToken} reads the token from. */
export function tokenSource(context: CommandContext): string | undefined {
  const { flags, platform } = context;
  if (flags.text("rpc-auth") !== undefined) return "-rpc-auth";
  const set = ["SERF_RPC_AUTH", "SERF_RPC_AUTH_FILE"].filter((name) =>
    userVariable(context, name) !== undefined
  );
  return set.find((name) => platform.env(name) !== "") ?? set[0];
}

/**
 * Connects to the agent, calls `use`, and closes the connection.
 * @param connect {@linkcode connectToStartingAgent} for commands that change something.
 * @returns the exit code from `use`, or 0.
 */
export async function withClient(
  context: CommandContext,
  use: (client: RpcClient) => Promise<number | void>,
  connect = connectToAgent,
): Promise<number> {
  return await withPipelinedClient(context, async (client) => {
    await client.accepted;
    return await use(client);
  }, connect);
}

/**
 * Like {@linkcode withClient}, but sends the first request together with the handshake. This saves a round trip.
 * @param use must not print anything before the first response, because the agent can still refuse the handshake.
 */
export async function withPipelinedClient(
  context: CommandContext,
  use: (client: RpcClient) => Promise<number | void>,
  connect = connectToAgent,
): Promise<number> {
  const client = await orFail(NOT_CONNECTED, connect(context)).catch((error) => {
    adviseOnConnection(context, error);
    throw error;
  });
  try {
    const work = use(client);
    // If the agent rejects the handshake, `work` fails too. Report only the handshake error, which is clearer.
    work.catch(() => {});
    await orFail(NOT_CONNECTED, client.accepted);
    return await work ?? 0;
  } catch (error) {
    adviseOnPort(context, error);
    adviseOnToken(context, error);
    throw error;
  } finally {
    client.close();
  }
}
