/** The command lines that both programs run: every command and flag, valid and invalid input, text and JSON. */
import type { CommandLine } from "./command_runner.ts";

/** The addresses of the agents. */
export const HOSTS = {
  a: "127.0.30.11",
  b: "127.0.30.12",
  c: "127.0.30.13",
  keyed: "127.0.30.14",
  locked: "127.0.30.15",
} as const;
/** No agent listens at this address. */
const NOBODY = "127.0.30.250:7373";
/** The name of the cluster's second member. */
export const ODD_NAME = "b \u00e9\u{1f600}<&";

/** The help texts of these commands are compared. */
export const COMMANDS = [
  "agent",
  "event",
  "force-leave",
  "info",
  "join",
  "keygen",
  "keys",
  "leave",
  "members",
  "monitor",
  "query",
  "reachability",
  "rtt",
  "tags",
];

export const DISPATCHER_LINES: readonly CommandLine[] = [
  [],
  ["-h"],
  ["-help"],
  ["--help"],
  ["zork"],
  ["zork", "-h"],
  ["-"],
  ["-x"],
  ["-x", "-h"],
  ["--"],
  ["--", "members"],
  ["-version"],
  ["-v"],
  ["--version"],
  ["-v", "-h"],
  ["members", "-v"],
  ["join", "--", "--version"],
  ["-x", "members"],
  ["-", "members"],
  ["--rpc-addr=x", "join", "y"],
  ["-h", "members"],
  ["version"],
  ["version", "x", "-y"],
  ["version", "-h"],
  ["keygen"],
  ["keygen", "-x", "y"],
  ["keygen", "-h=1"],
  ...COMMANDS.map((command) => [command, "-h"]),
].map((args) => ({ args }));

export const FLAG_LINES: readonly CommandLine[] = [
  ["members", "-bogus"],
  ["members", "--bogus=x"],
  ["members", "-name"],
  ["members", "---name"],
  ["members", "-=x"],
  ["members", "-detailed=maybe"],
  ["members", "-detailed="],
  ["members", "-h=1"],
  ["members", '-x"\u00e9\n=y'],
  ["info", "--help=1"],
  ["leave", "-x"],
  ["force-leave", "-prune=2", "x"],
  ["join", "-replay=yes", "x"],
  ["monitor", "-log-level"],
  ["rtt", "-rpc-addr"],
  ["tags", "-set"],
  ["tags", "-delete", "x", "-nope"],
  ["event", "-coalesce=x", "y"],
  ["query", "-timeout=5", "x"],
  ["query", "-timeout", "x"],
  ["query", "-relay-factor=x", "y"],
  ["query", "-no-ack=2", "y"],
  ["query", "-node"],
  ["keys", "-list=x"],
  ["keys", "-install"],
  ["reachability", "-x"],
  ["agent", "-zork"],
  ["agent", "-tag"],
  ["agent", "-replay=x"],
  ["agent", "-retry-max", "x"],
  ["agent", "-retry-max", "99999999999999999999"],
  ["agent", "-retry-max=0x"],
  ["agent", "-protocol="],
  ["agent", "-tag", "foo"],
  ["agent", "-h=1"],
].map((args) => ({ args }));

export const ARGUMENT_LINES: readonly CommandLine[] = [
  ["force-leave"],
  ["force-leave", "a", "b"],
  ["join"],
  ["join", "-replay"],
  ["tags"],
  ["tags", "x"],
  ["members", "-tag", "x"],
  ["members", "-tag", "=x"],
  ["members", "-tag="],
  ["members", "-role=r", "-tag", "x"],
  ["event"],
  ["event", "-coalesce"],
  ["event", "a", "b", "c"],
  ["query"],
  ["query", "a", "b", "c"],
  ["query", "-tag", "x"],
  ["query", "-tag", "=x", "a", "b", "c"],
  ["query", "-relay-factor=256", "x"],
  ["query", "-relay-factor=-1", "x", "y"],
  ["query", "-relay-factor=256"],
  ["keys"],
  ["keys", "x"],
  ["keys", "-list=false"],
  ["keys", "-install="],
  ["keys", "-list", "-use=x"],
  ["keys", "-install=x", "-use=x", "-remove=x"],
  // The output shows whether a command checks its arguments before it connects.
  ["members"],
  ["members", "--", "-h"],
  ["members", "-format=xml"],
  ["info", "-format=xml", "ignored"],
  ["join", "127.0.30.1"],
  ["leave"],
  ["force-leave", "x"],
  ["monitor"],
  ["rtt"],
  ["rtt", "a", "b", "c"],
  ["tags", "-set", "x"],
  ["event", "x"],
  ["event", "x", "-coalesce=maybe"],
  ["query", "-format=xml", "x"],
  ["keys", "-install=x", "-install=x"],
  ["reachability", "ignored"],
].map((args) => ({ args, env: { SERF_RPC_ADDR: NOBODY } }));

export const ADDRESS_LINES: readonly CommandLine[] = [
  "nohost",
  "127.0.30.250",
  "",
  ":1",
  "127.0.30.250:",
  "127.0.30.250:1",
  "127.0.30.250:99999",
  "127.0.30.250:-1",
  "127.0.30.250:bogus",
  "::1:7373",
  "[::1]:1",
  "[::1]",
  "[::1:1",
].map((address) => ({ args: ["members", `-rpc-addr=${address}`], env: { SERF_RPC_ADDR: NOBODY } }));

/** Adds the address of the agent at `host` to the lines that have no address. */
function to(host: string, lines: readonly (CommandLine | string[])[]): CommandLine[] {
  return lines.map((each) => {
    const line: CommandLine = "args" in each ? each : { args: each };
    return { ...line, env: { SERF_RPC_ADDR: `${host}:7373`, ...line.env } };
  });
}

/** Many queries run until their timeout. A short timeout makes the test faster. */
const SHORT = "-timeout=500ms";

/** Lines about a cluster of two members: `a` has tags, and the other has an odd name. */
export const CLUSTER_LINES: readonly CommandLine[] = to(HOSTS.a, [
  { args: ["members"], unordered: true },
  { args: ["members", "-detailed"], unordered: true },
  { args: ["members", "-format=json"], unordered: true },
  { args: ["members", "-format", "json", "-detailed", "ignored"], unordered: true },
  { args: ["members", "-status=alive"], unordered: true },
  { args: ["members", "-role="], unordered: true },
  { args: ["members", "-role=.*"], unordered: true },
  { args: ["members", "-name=x", "-name="], unordered: true },
  { args: ["-version", "members"], unordered: true },
  { args: ["members", "-name=a|b"], unordered: true },
  { args: ["members", "-tag", "dc=.*"], unordered: true },
  ["members", "-name", ODD_NAME],
  ["members", "-detailed=1", "-name", ODD_NAME],
  ["members", "--format=json", "--name", ODD_NAME],
  ["members", "-name=zork"],
  ["members", "-name=zork", "-format=json"],
  ["members", "-status=failed"],
  ["members", "-role=db"],
  ["members", "-role=db", "-format=json"],
  ["members", "-tag", "role=web", "-tag", "role=db"],
  ["members", "-tag", "x==y"],
  ["members", "-format=xml"],
  ["members", '-format=x"y'],
  ["members", "-format="],
  ["members", "-name=("],
  ["members", "-tag", "role=["],
  ["members", "-rpc-auth=wrong"],
  { args: ["members", "-name=zork"], env: { SERF_RPC_AUTH: "wrong" } },
  { args: ["members", "-name=zork", "-rpc-auth="], env: { SERF_RPC_AUTH: "wrong" } },
  ["info"],
  ["info", "-format=json", "ignored"],
  ["info", "-format=yaml"],
  ["rtt"],
  ["rtt", "a", "b", "c"],
  ["rtt", "a"],
  ["rtt", "a", "a"],
  ["rtt", "zork"],
  ["rtt", 'z"\u00e9\t\u{1f600}\u2028'],
  ["rtt", "a", ""],
  // These come before any change, because they would print its delayed event.
  ["monitor", "-log-level=bogus"],
  ["monitor", "-log-level="],
  ["join", HOSTS.b],
  ["join", "-replay", `${HOSTS.b}:7946`, HOSTS.a],
  ["join", "127.0.30.250:1"],
  ["join", "/x", "127.0.30.250:1", "["],
  ["join", HOSTS.b, "127.0.30.250:1"],
  ["force-leave", "zork"],
  ["force-leave", "-prune", "zork"],
  ["force-leave", ""],
  ["tags", "-set", "x"],
  ["tags", "-set", "=x"],
  ["tags", "-set="],
  ["tags", "-delete", "nope", "ignored"],
  ["tags", "-set", `big=${"x".repeat(600)}`],
  ["tags", "-set", "dc=a=b", "-set", "empty=", "-delete", "dc", "-delete", "old"],
  ["members", "-name=a", "-tag", "dc=a=b", "-status", "alive", "-format=json"],
  ["leave", "-x"],
]);

/** Lines about a third member, `c`, that was killed. The first `force-leave` changes its status to left. */
export const FAILED_LINES: readonly CommandLine[] = to(HOSTS.a, [
  ["members", "-status=failed"],
  ["members", "-status=failed", "-detailed"],
  ["members", "-name=c", "-format=json"],

  ["force-leave", "c"],
  ["members", "-status=left"],
  ["members", "-status=left", "-format=json"],
  ["force-leave", "c", "ignored"],
  { args: ["force-leave", "-prune", "c"], once: true },
  ["members", "-name=c"],
  ["members", "-name=c", "-format=json"],
  { args: ["members", "-status=left|failed"], unordered: true },
]);

/** Events, keys, and queries that are refused, in a cluster without encryption. `a` responds to the query `load`. */
export const QUESTION_LINES: readonly CommandLine[] = to(HOSTS.a, [
  ["event", "deploy", "abc"],
  ["event", "-coalesce=false", "deploy", "-"],
  ["event", "-coalesce=F", ""],
  ["event", "deploy", "-rpc-addr=x"],
  ["event", 'n"\u00e9', "\u{1f600}"],
  ["event", "large", "x".repeat(600)],
  ["event", "large", "x".repeat(500)],

  ["query", "_serf_ping", "x"],

  ["query", "_serf_x"],
  ["query", "large", "x".repeat(1100)],
  ["query", "-format=xml", "x"],
  ["query", "-rpc-auth=x", "x"],

  { args: ["keys", "-list"], unordered: true },
  { args: ["keys", "-install=AAECAwQFBgcICQoLDA0ODw=="], unordered: true },
  { args: ["keys", "-use=zork"], unordered: true },
  { args: ["keys", "-remove=AAEC"], unordered: true },
  ["keys", "-install=!"],
]);

/** Queries in the same cluster. They print what arrives before their timeout, so only the full tier compares them. */
export const TIMED_LINES: readonly CommandLine[] = to(HOSTS.a, [
  { args: ["query", SHORT, "load"], unordered: true },
  { args: ["query", SHORT, "load", "payload"], unordered: true },
  { args: ["query", SHORT, "-relay-factor=1", "load"], unordered: true },
  ["query", SHORT, "-no-ack", "load"],
  ["query", "-timeout=0", "-format=json", "-node=zork", "load"],
  ["query", SHORT, "-no-ack", "-format=json", "load"],
  ["query", SHORT, "-format=json", "-node=a", "load"],
  ["query", SHORT, "-format=json", "-node=zork", "load"],
  { args: ["query", SHORT, "-node=a", "load"], unordered: true },
  { args: ["query", SHORT, "-node=a", "-node", ODD_NAME, "nothing"], unordered: true },
  { args: ["query", SHORT, "-tag", "role=^w", "load"], unordered: true },
  { args: ["query", SHORT, "-tag", "role=e", "-tag", "role=b$", "load"], unordered: true },
  { args: ["query", SHORT, "-tag", "none=", "load"], unordered: true },
  { args: ["query", SHORT, ""], unordered: true },
  ["query", "-timeout=-1s", "load"],
  { args: ["query", "_serf_ping"], unordered: true },
  { args: ["query", SHORT, "_serf_ping", ""], unordered: true },
  { args: ["query", SHORT, "load", ""], unordered: true },
  ["query", "-timeout=1ns", "-no-ack", "load"],
  ["reachability"],
  { args: ["reachability", "-verbose", "ignored"], unordered: true },
]);

/** The same, after `c` was killed. */
export const TIMED_FAILED_LINES: readonly CommandLine[] = to(HOSTS.a, [
  ["reachability"],
  { args: ["reachability", "-verbose"], unordered: true },
]);

/** The key of the encrypted agent, and a second key. */
export const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
export const OTHER_KEY = "AAECAwQFBgcICQoLDA0ODw==";

/** Lines that give the same result when repeated. */
export const KEY_LINES: readonly CommandLine[] = to(
  HOSTS.keyed,
  [
    ["-list"],
    ["-install=zork"],
    ["-install=AAEC"],
    ["-use=AAEC"],
    [`-use=${OTHER_KEY}`],
    [`-remove=${OTHER_KEY}`],
    [`-remove=${KEY}`],
    [`-install=${OTHER_KEY}`],
    ["-list"],
    [`-use=${OTHER_KEY}`],
    [`-remove=${OTHER_KEY}`],
    [`-use=${KEY}`],
    [`-use=${OTHER_KEY}`, "ignored"],
    [`-remove=${KEY}`],
    ["-list"],
  ].map((args) => ({ args: ["keys", ...args], unordered: true })),
);

/** Lines for an agent with the token "secret". */
export const TOKEN_LINES: readonly CommandLine[] = to(HOSTS.locked, [
  { args: ["members"] },
  { args: ["info"] },
  { args: ["join", "x"] },
  { args: ["leave"] },
  { args: ["force-leave", "x"] },
  { args: ["monitor"] },
  { args: ["rtt", "a"] },
  { args: ["rtt", "a", "b"] },
  { args: ["tags", "-delete=x"] },
  { args: ["event", "x"] },
  { args: ["query", "x"] },
  { args: ["keys", "-list"] },
  { args: ["keys", "-use=x"] },
  { args: ["reachability"] },
  { args: ["members", "-rpc-auth=wrong"] },
  { args: ["members", "-rpc-auth=secret"] },
  { args: ["members"], env: { SERF_RPC_AUTH: "secret" } },
  { args: ["members", "-rpc-auth=wrong"], env: { SERF_RPC_AUTH: "secret" } },
]);
