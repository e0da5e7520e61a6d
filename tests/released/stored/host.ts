/**
 * The hosts whose files are in this folder, one archive for each release that changed a format. store.ts makes an
 * archive, and ../stored_test.ts starts the current agent on it.
 */
import { isBefore } from "../../../lib/version.ts";
import { type AgentSpec, runCommand } from "../../lab/agents.ts";
import { KEY } from "../../interop/parity/command_lines.ts";
import { equal } from "../../support/assert.ts";

export const PEER = { name: "peer", host: "127.0.60.1", args: [`-encrypt=${KEY}`, "-profile=local"] };
export const WEB = { name: "web", host: "127.0.60.2" };
export const GONE = { ...PEER, name: "gone", host: "127.0.60.3" };

/** The first release that stored each kind of state. */
const FIRST_WITH = {
  history: "1.1.0",
  checks: "1.2.0",
  retained: "1.3.0",
  records: "1.4.0",
  files: "1.5.0",
  signatures: "1.8.0",
  failedMembers: "1.9.0",
  origins: "2.0.0",
  rotatedKeys: "2.0.0",
};
export type Features = Record<keyof typeof FIRST_WITH, boolean>;

export function featuresOf(version: string): Features {
  return Object.fromEntries(
    Object.entries(FIRST_WITH).map(([name, first]) => [name, !isBefore(version, first)]),
  );
}

/** Each run leaves a line such as `v1:code of v1:shared`. */
const SITE_HANDLER = {
  command: 'echo "$(cat):$(cat "$SERF_FILES/app"):$(cat "$SERF_FILES/.env")" >>"$DIR/site"',
  events: ["user:site"],
  retained: true,
  files: true,
};

/** Handlers are recognized by their commands, so the commands get the directory from `$DIR`. */
export async function webSpec(
  binary: string,
  has: Features,
  directory: string,
  env = {},
): Promise<AgentSpec> {
  const append = 'echo "$(cat):$(cat "$SERF_FILES/app" 2>/dev/null)" >>"$DIR/$SERF_USER_EVENT"';
  const files = has.files && { files: true };
  const handlers = [
    'user:job=cat >>"$DIR/jobs"; while test -e "$DIR/hold"; do sleep 0.1; done',
    has.retained && { command: append, events: ["user:deploy"], retained: true, ...files },
    has.records && { command: "exit 3", events: ["user:broken"] },
    has.records && { command: `${append} # restarts`, events: ["user:upgrade"], restarts: "agent" },
    has.signatures &&
    { command: `${append} # signed`, events: ["user:shop"], ...files, signers: `${directory}/signers` },
    has.origins && SITE_HANDLER,
  ];
  const config = {
    profile: "local",
    rejoin_after_leave: true,
    snapshot_path: `${directory}/snapshot`,
    keyring_file: `${directory}/keyring`,
    tags_file: `${directory}/tags`,
    event_handlers: handlers.filter(Boolean),
    ...has.checks && { checks: [{ tags: { web: "80" }, command: "true" }] },
  };
  await Deno.writeTextFile(`${directory}.json`, JSON.stringify(config));
  const args = [`-config-file=${directory}.json`, ...has.history ? [`-history=${directory}/history`] : []];
  return { binary, ...WEB, args, env: { ...env, PATH: "/usr/bin:/bin", DIR: directory } };
}

/** A host with a snapshot, but no keyring file. It keeps its files in a subdirectory, and deploys only `site`. */
export async function siteSpec(
  binary: string,
  host: typeof PEER,
  parent: string,
  env = {},
): Promise<AgentSpec> {
  const directory = `${parent}/${host.name}`;
  const config = { snapshot_path: `${directory}/snapshot`, event_handlers: [SITE_HANDLER] };
  await Deno.mkdir(directory, { recursive: true });
  await Deno.writeTextFile(`${directory}.json`, JSON.stringify(config));
  const args = [...host.args, `-config-file=${directory}.json`];
  return { binary, ...host, args, env: { ...env, PATH: "/usr/bin:/bin", DIR: directory } };
}

export async function shell(directory: string, script: string): Promise<void> {
  const env = { PATH: "/usr/bin:/bin" };
  const { code, stderr } = await runCommand("/bin/sh", ["-ec", script], { cwd: directory, env });
  equal(code, 0, stderr);
}
