/**
 * Removes allowed differences from the output of both programs before the comparison. Intended differences to
 * HashiCorp's program are in docs/compatibility.md.
 */

/** The reason, the pattern and its replacement. */
export type Difference = readonly [why: string, pattern: RegExp, replacement: string];

/** The allowed differences between our program and another one. */
export interface Differences {
  /** In the output of commands. */
  readonly commands: readonly Difference[];
  /** In the output of agents. */
  readonly starts: readonly Difference[];
  /** In RPC records. A record that becomes empty is ignored. */
  readonly records: readonly Difference[];
  /** The names of the RPC conversations that must differ, with the reasons. */
  readonly conversations?: Readonly<Record<string, string>>;
  /** The names of RPC conversations, and the command lines, that are not compared. */
  readonly omitted?: readonly string[];
}

/** Our program, and the one that it is compared with. */
export interface Programs {
  readonly ours: string;
  readonly theirs: string;
  readonly differences: Differences;
}

const EVERY_RUN: readonly Difference[] = [
  ["Times.", /\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d/g, "TIME"],
  ["Ports that the system chose.", /(dynamic bind port |(?:client:|by) 127\.\d+\.\d+\.\d+:)\d+/g, "$1PORT"],
];

const NUMBERS = "Numbers that change from one moment to the next.";

const DENO_VERSION: Difference = [
  "Two builds can contain different versions of Deno.",
  /(?<=version"?(?: =|:) ?"?deno )\d+\.\d+\.\d+/,
  "0.0.0",
];

const NO_NAME_SERVER: Difference = [
  "If no name server answers, a build with Deno 2.9 says so, but one with Deno 2.4 cannot tell.",
  /(?<=lookup (?:x|\S+\.invalid): )Temporary failure in name resolution/g,
  "no such host",
];

/** Differences between two runs or builds of the same program. */
export const RUNS: Differences = {
  commands: [
    ...EVERY_RUN,
    ["Each cluster has addresses of its own.", /127\.0\.31\./g, "127.0.30."],
    [
      "Each build has a version of its own.",
      /^\S+\n(Agent Protocol: .*\n)(?:Commit: \S+\n)?$/,
      "<version>\n$1",
    ],
    DENO_VERSION,
    ["A fresh key is random.", /^[A-Za-z0-9+/]{43}=\n$/, "<key>\n"],
    [NUMBERS, /((?:goroutines|[a-z]+_queue|[a-z]+_time|health_score)"?(?: =|:) "?)[0-9]+/g, "$1<n>"],
    ["Times of packets.", /rtt: [0-9.]+ ms/, "rtt: <n> ms"],
    ["Times of answers.", /(Query time|last response): [0-9]+\.[0-9]{2} sec/g, "$1: <n> sec"],
  ],
  starts: [
    ...EVERY_RUN,
    NO_NAME_SERVER,
    [
      "A member that pings our agent during its join is joined as well.",
      / *TIME \[INFO\] serf: Joining .*, which lists this node as a member\n/g,
      "",
    ],
    [
      "A change of a member is delivered after a second of quiet, which can end at any step, or after the last one.",
      / *TIME \[INFO\] agent: Received event: member-(?:join|update|leave)\n/g,
      "",
    ],
    [
      "Whether the event loop still notices that Serf was shut down is a matter of luck.",
      / *TIME \[WARN\] agent: Serf shutdown detected, quitting\n/g,
      "",
    ],
  ],
  records: [
    DENO_VERSION,
    NO_NAME_SERVER,
    ...EVERY_RUN,
    ["Each agent has an address of its own: as bytes, and as text.", /7f0015/g, "7f0014"],
    ["Each agent has an address of its own: as bytes, and as text.", /127\.0\.21\./g, "127.0.20."],
    [NUMBERS, /"(goroutines|[a-z]+_queue)":"\d+"/g, '"$1":"<n>"'],
  ],
};

const EVERYWHERE: readonly Difference[] = [
  [
    "Go's resolver names the server that it asked; the runtime's does not tell.",
    /(lookup \S*) on \S+:53:/g,
    "$1:",
  ],
  [
    "Where no name server answers, Go tells how it failed, Deno 2.9 that it is temporary, and Deno 2.4 nothing.",
    /(lookup \S*): (?:read udp \S+: (?:i\/o timeout|read: connection refused)|dial udp \S+: connect: network is unreachable|Temporary failure in name resolution|device or resource busy)/g,
    "$1: no such host",
  ],
  [
    "Newer versions of Go have other words for a bad port, and so has glibc, which Go asks with some nsswitch.conf.",
    /lookup (tcp\/\S+): (?:unknown port|Servname not supported for ai_socktype)/g,
    "address $1: unknown port",
  ],
  [
    "0.10.1 says with which port a join failed, and so do we; 0.9.4 does not.",
    /(Failed to join \S+?):\d+: /g,
    "$1: ",
  ],
];

const COMMANDS: readonly Difference[] = [
  [
    "Only ours has these commands.",
    /^ {4}(?:app|deployed|doctor|drain|handlers|history|init|reload|retained|rollback|rollout|services|sim|status|ui|validate) +[A-Z].*\n/gm,
    "",
  ],
  ["Only ours names the unknown command, and suggests words.", /^unknown command .*\n/gm, ""],
  ["The same.", /\. Did you mean -[a-z-]+\?/g, ""],
  ["Only ours warns about arguments without effect, and about an unknown member.", /^Warning: .*\n/gm, ""],
  [
    "Only ours says what to do.",
    /^(?:No agent is running at|Remove the quotes|The agent requires a|The agent does not know the) .*\n/gm,
    "",
  ],
  [
    "Each program has a runtime of its own.",
    /(version"?(?: =|:) "?)(?:go1[0-9.]+|deno [0-9.]+)/,
    "$1<runtime>",
  ],
  [
    "A bad regular expression over RPC is answered, and the connection stays open.",
    /Failed to compile regex: error parsing regexp: .*/,
    "client closed",
  ],
];

/** The advice about a tags file or keyring file that is not JSON, or has the wrong shape. */
const FILE_FORMS: readonly string[] = [
  'Write the file as JSON, in the form {"NAME": "VALUE"}',
  'Write the file as JSON, in the form ["KEY"]',
];

/** The exact sentences that our agent may append to an error about the JSON in a tags file or keyring file. */
const FILE_ADVICE: readonly string[] = [
  "The file seems to be in UTF-16. Save it as UTF-8",
  ...FILE_FORMS,
  ...FILE_FORMS.map((form) => `The file contains zero bytes, so it may be damaged. ${form}`),
  "Replace the no-break spaces or other special spaces with ordinary spaces",
  "Save the file as UTF-8",
  "Put strings in double quotes. JSON does not allow comments",
  "Write true and false in lowercase, and put strings in double quotes",
  "JSON does not allow comments: remove the comment",
  'Use straight double quotes (")',
  "Put the key in double quotes",
  "Use a colon after the key",
  "Add a comma before it",
  "Double each backslash in a string",
  "Close the string with a double quote on the same line",
  'Put strings in double quotes, and escape quotes inside them as \\"',
];

/** What our agent appends to the errors about tags files and keyring files. */
const FILE_ERRORS: readonly Difference[] = [
  [
    "Our agent says how to correct a tags or keyring file.",
    new RegExp(
      `(?<=decode (?:tags|keyring) file: .*)\\. (?:${FILE_ADVICE.map(RegExp.escape).join("|")})$`,
      "gm",
    ),
    "",
  ],
  [
    "Our agent names a tag whose value is not a string.",
    /(?<=decode tags file: .* of type string)\. (?:Put the value of the tag ".*" in double quotes|The value of the tag ".*" cannot be nested\. Write the file as \{"NAME": "VALUE"\})$/gm,
    "",
  ],
  [
    "Our agent gives the position of an invalid key.",
    /(?<=(?:decode key from|restore) keyring: .*)\. Correct key \d+ in the list$/gm,
    "",
  ],
];

export const START_ADVICE: readonly Difference[] = [
  [
    "Only our agent suggests -advertise.",
    /^==> listen .*\. This host doesn't have that address\. .*\n/gm,
    "",
  ],
  ["Only our agent suggests -retry-join.", /^==> Failed to .*\. If that host isn't up yet, .*\n/gm, ""],
];

const STARTS: readonly Difference[] = [
  [
    "Only our agent says what to write in place of an unknown event.",
    /(?<=^==> Invalid event script: .*)\. (?:A command|Did|For|Remove) .*$/gm,
    "",
  ],
  ["Only our agent says what a failed reload changes.", /^==> The agent keeps its old configuration\n/gm, ""],
  ...FILE_ERRORS,
  [
    "Only our agent names the line in a tags or keyring file.",
    /(decode (?:tags|keyring) file: .*?) \(.*\)$/gm,
    "$1",
  ],
  ["Only our agent says what to do about a port in use.", /^==> listen .*\. Another program, .*\n/gm, ""],
  ...START_ADVICE,
  [
    "Only our agent warns about text without effect.",
    /^==> Warning: .*(?:has no effect|is negative).*\n/gm,
    "",
  ],
  ["Only our agent logs administrative commands.", / *TIME \[INFO\] agent\.audit: .*\n/g, ""],
  [
    "HashiCorp's agent logs a failed join twice, and each time in several lines.",
    / *TIME \[WARN\] (?:agent: error joining|memberlist: Failed to resolve).*\n(?:\t\* .*\n|\n)*/g,
    "",
  ],
  ["The same.", /(Join failed: )1 error occurred:\n\t\* (.*)\n\n(?=, retrying in )/g, "$1$2"],
  [
    "Only our agent tries again soon while it is alone.",
    / *TIME \[WARN\] agent: No other member is reachable.*\n/g,
    "",
  ],
  ["Our last line has the cause.", /Join failed: .*, (?=maximum retry join attempts made)/g, ""],
  [
    "Only our agent names the changes that a reload cannot apply.",
    /==> A restart is needed to change: .*\n/g,
    "",
  ],
];

const RECORDS: readonly Difference[] = [
  [
    "Only ours warns of an old key that is still configured.",
    /"x":"The configuration still has an old key[^"]*"/,
    "",
  ],
  ["Each program has a runtime of its own.", /"version":"[^"]*"/, '"version":"<runtime>"'],
  [
    "HashiCorp's agent may send nameless records near the deadline.",
    /^\{"Error":"","Seq":\d+\} \{"From":"","Payload":null,"Type":"(ack|response)"\}$/,
    "",
  ],
];

/** The golden tests have this agent's replies. */
const CONVERSATIONS: Readonly<Record<string, string>> = {
  "members-filtered: bad expression": "a bad expression is answered, and the connection lives",
  "join before auth": "the body of a refused request is not taken for a further header",
  "locked: bodies of refused requests": "the body of a refused request is not taken for a further header",
  "tags with a list": "a list is no map; HashiCorp's agent reads it as a longer map",
  "a header without a number": "a header inherits nothing from the one before",
  "respond too much, then less": "between agents of this program, a response can have 60 KiB",
};

/** The conversations that differ from those with an agent that refuses bin for text. */
export const BIN_AS_TEXT: Readonly<Record<string, string>> = Object.fromEntries([
  "command as bin",
  "key as bin",
  "members-filtered: a key as bin",
  "join a list with bin",
  "get-coordinate with a name as bytes",
].map((name) => [name, "bin is accepted for text"]));

/** The differences from all versions of HashiCorp's program. register.ts adds version-specific differences. */
export const HASHICORP: Differences = {
  commands: [...RUNS.commands, ...EVERYWHERE, ...COMMANDS],
  starts: [...RUNS.starts, ...EVERYWHERE, ...STARTS],
  records: [...RUNS.records, ...EVERYWHERE, ...RECORDS],
  conversations: CONVERSATIONS,
};

/** Removes the differences from a text, so that it can be compared. */
export function undone(text: string, differences: readonly Difference[]): string {
  return differences.reduce((result, [, pattern, replacement]) => result.replace(pattern, replacement), text);
}
