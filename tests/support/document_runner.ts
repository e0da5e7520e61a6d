/** Runs the code blocks of a document. See "Examples in documents" in tests/README.md. */
import { eventually } from "../lab/agents.ts";
import { type CodeBlock, prints } from "./documents.ts";
import type { Sandbox } from "./sandbox.ts";

const LIMIT_MS = 120_000;
/** Commands that run in the foreground until the end of the chapter, and what they print when they are ready. */
const RUNNING: readonly (readonly [command: RegExp, ready: string])[] = [
  [/^serf agent (?!.*&$)/m, "Log data will now stream in"],
  [/^serf ui/m, "Dashboard: "],
];

/** Runs a block. @returns undefined after success, or the reason of the failure. */
export async function faultOf(block: CodeBlock, sandbox: Pick<Sandbox, "run">): Promise<string | undefined> {
  const { language, first, output } = block;
  if (language === "json") {
    return await faultOf({ ...block, language: "sh", text: configured(block.text) }, sandbox);
  }
  if (language !== "sh") return `no test knows how to run ${language}`;
  if (first !== undefined) {
    const child = sandbox.run(withExports(first, sandbox));
    if (await child.ended(LIMIT_MS) !== 0) return `${first} failed:\n${child.stdout}`;
  }
  const text = withExports(block.text, sandbox);
  const running = RUNNING.find(([command]) => command.test(text));
  if (running !== undefined) {
    const child = sandbox.run(withPidFile(text));
    if (!await child.until(running[1], LIMIT_MS)) return `it ended:\n${child.stdout}`;
    return output === undefined || prints(child.stdout, output) ? undefined : `it printed:\n${child.stdout}`;
  }
  let fault: string | undefined;
  return await eventually("the block prints its output", LIMIT_MS, async () => {
    const child = sandbox.run(text);
    const code = await child.ended(LIMIT_MS);
    fault = `exit code ${code}, and it printed:\n${child.stdout}`;
    return code === 0 && prints(child.stdout, output ?? "");
  }, 200).then(() => undefined, (error) => `${error.message}\n${fault ?? ""}`);
}

/** The variables that earlier blocks have exported. Each block gets a new shell, but the reader keeps one terminal. */
const exported = new WeakMap<object, string>();

function withExports(commands: string, sandbox: object): string {
  const earlier = exported.get(sandbox) ?? "";
  exported.set(sandbox, earlier + (commands.match(/^export SERF_TOKEN_DIR=.*\n/gm)?.join("") ?? ""));
  return earlier + commands;
}

/** Makes the agent of `serf agent -node=NAME` leave its process id in `NAME.pid`, so that a block can signal it. */
function withPidFile(commands: string): string {
  return commands.replace(/^serf agent -node=(\w+)/m, (start, name) => `echo $$ >${name}.pid; exec ${start}`);
}

/** The shell commands that start an agent with this configuration. */
function configured(json: string): string {
  return `cat > configuration.json <<'END'\n${json}END
serf agent -config-file=configuration.json -bind=127.0.0.1:0 -rpc-addr=127.0.0.1:0`;
}
