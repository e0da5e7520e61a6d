/** A simulated fleet in which the handlers receive files. */
import { Buffer } from "node:buffer";
import { RESERVE_BYTES } from "../../../lib/transfer/piece_store.ts";
import { PIECE_BYTES } from "../../../lib/transfer/file_set.ts";
import { deepEqual } from "../../support/assert.ts";
import { type Fleet, type FleetHost, HANDLER, startLed } from "./fleet.ts";

// An agent loads it on demand, which would take real time.
await import("../../../lib/transfer/file_sets.ts");

export const FILE_HANDLER = { ...HANDLER, files: true };
/** Too little for a file of {@linkcode contentOf} and its copy. */
export const LITTLE_ROOM = RESERVE_BYTES + 2 * PIECE_BYTES;

/** A file of three pieces, which a letter stands for. */
function contentOf(letter: string): Uint8Array {
  const bytes = new Uint8Array(2 * PIECE_BYTES + 100).fill(letter.charCodeAt(0));
  for (const piece of [1, 2]) bytes[piece * PIECE_BYTES] = piece;
  return bytes;
}

/** For each host, what its handlers have got, such as `v1 A`. A wrong or partial file fails the test. */
export const seen = new WeakMap<FleetHost, string[]>();

export function takeFiles(host: FleetHost, handler: object = FILE_HANDLER): void {
  const runScript = host.runScript.bind(host);
  seen.set(host, []);
  host.configure({ eventHandlers: [handler] });
  host.runScript = (text, options) => {
    const result = runScript(text, options);
    if (!text.startsWith("deploy")) return result;
    const files = host.largeFiles.disk.filesIn(options.env.SERF_FILES ?? "");
    const app = files.get("app");
    const letter = app === undefined ? "-" : String.fromCharCode(app[1]);
    const isExact = app === undefined || Buffer.compare(app, contentOf(letter)) === 0;
    seen.get(host).push(`${host.payloads.at(-1)} ${isExact ? letter : "WRONG"}`);
    app?.fill(0);
    return result;
  };
}

export function startWithFiles(size: number, change = (_hosts: FleetHost[]) => {}, started = size) {
  return startLed(size, (hosts) => {
    for (const host of hosts) takeFiles(host);
    change(hosts);
  }, started);
}

/** Plans as `serf rollout -file=app` does. The client goes when the rollout has ended. */
export async function planWith(
  fleet: Fleet,
  leader: FleetHost,
  payload: string,
  letter: string,
  options = {},
) {
  const upload = leader.agent.deployments.files.upload("deploy", options.dryRun);
  try {
    const content = contentOf(letter);
    await upload.announce([{ name: "app", bytes: content.length }]);
    await upload.append("app", content);
    const rollout = await fleet.plan(leader, payload, { observe: "0s", ...options }, upload);
    const { id: files } = await fleet.until(upload.makeVersion("deploy", payload, ["app"]));
    const closeAtEnd = () => rollout.isOver || options.dryRun ? upload.close() : leader.after(50, closeAtEnd);
    closeAtEnd();
    return Object.assign(rollout, { files });
  } catch (error) {
    upload.close();
    throw error;
  }
}

export async function send(fleet: Fleet, leader: FleetHost, payload: string, letter: string, options = {}) {
  return await fleet.finish(await planWith(fleet, leader, payload, letter, options));
}

/** The letters of the files that a host keeps. No private copy may be left. */
export function keptBy({ largeFiles: { disk } }: FleetHost): string {
  deepEqual([...disk.files.keys()], disk.pieces);
  const full = [...disk.files.values()].filter(({ length }) => length === PIECE_BYTES);
  return [...new Set(full.map((bytes) => String.fromCharCode(bytes[1])))].sort().join("");
}
