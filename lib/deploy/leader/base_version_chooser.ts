/** `-keep-files`: chooses the _base_, which is the version that gives a roll-out the files that it does not name. */
import { listNames } from "../../health/text.ts";
import type { Base, CommandUpload } from "../files/command_upload.ts";
import { versionIn } from "../model/entry.ts";
import { goodVersionOf } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { distinct, identityKey, identityOf, isSameIdentity } from "../model/version_identity.ts";
import { quoted } from "../rollback/history.ts";
import { Fleet } from "./fleet.ts";
import { askMember } from "./histories.ts";
import type { LeaderContext } from "./leader_context.ts";
import { findMembers } from "./member_selection.ts";

/** An error lists at most this many versions. */
const LISTED_MAX = 8;

export class BaseVersionChooser {
  readonly #leader: LeaderContext;
  readonly #upload: CommandUpload;
  /** True if the payload has named the base at the start. The command then changes only files, such as a secret. */
  #namesBase = false;
  /** The base of the present set; undefined for none. */
  #base: Base | undefined = undefined;

  constructor(leader: LeaderContext, upload: CommandUpload) {
    this.#leader = leader;
    this.#upload = upload;
  }

  /**
   * Gives the settings the set that they would have now, so that the files can travel before the turn.
   * @throws {Error} if there is no clear base, unless a running roll-out may be the cause.
   */
  async atStart(settings: Settings, isDryRun: boolean): Promise<Settings> {
    const { cluster, leases } = this.#leader;
    const fleet = new Fleet(cluster, settings);
    const { targets } = await findMembers(cluster, fleet, settings, false);
    if (targets.length === 0) return settings;
    const candidates = await this.#candidates(fleet, settings.name, targets);
    const mayWait = !isDryRun && leases.running.some(({ name }) => name === settings.name);
    const isOpen = mayWait && distinct(candidates).length > 1;
    this.#namesBase = candidates.some(({ version }) => version === settings.version);
    // Until the targets agree, none of them gets the files of another.
    return await this.#withBase(settings, isOpen ? undefined : onlyBase(candidates));
  }

  /**
   * Chooses the base for good. Call it with the lease.
   * @returns the same settings if the base has not changed.
   * @throws {Error} if there is no clear base, or if the payload would bring back an earlier version.
   */
  async atTurn(settings: Settings, fleet: Fleet, targets: readonly string[]): Promise<Settings> {
    const base = onlyBase(await this.#candidates(fleet, settings.name, targets));
    if (this.#namesBase && base !== undefined && base.version !== settings.version) {
      const [present, named] = [base, settings].map(({ version }) => quoted({ version, files: "" }));
      throw new Error(
        `The targets have gone from ${named} to ${present} while this roll-out waited. Repeat it with that version`,
      );
    }
    const isSame = isSameIdentity(identityOf(base ?? {}), identityOf(this.#base ?? {}));
    return isSame ? settings : await this.#withBase(settings, base);
  }

  async #withBase(settings: Settings, base: Base | undefined): Promise<Settings> {
    const { name, version } = settings;
    this.#base = base;
    if (base?.files) {
      const { id, kept } = await this.#upload.finishWith(name, version, base);
      const from = base.version === "" ? base.files : `${base.version}@${base.files}`;
      return { ...settings, files: id, kept: { from, names: kept } };
    }
    if (this.#upload.isEmpty) {
      throw new Error("The targets have no version whose files can be kept. Name the files with -file");
    }
    return { ...settings, files: await this.#upload.finish(name, version), kept: { from: "", names: [] } };
  }

  /** The good version of each target that takes files. If one of them has the retained version, only that counts. */
  async #candidates(fleet: Fleet, name: string, targets: readonly string[]): Promise<Base[]> {
    const { cluster: { calls }, retained } = this.#leader;
    const takers = targets.filter((member) => fleet.facts.get(member)?.takesFiles);
    const answers = await calls.askEach(takers, (member) => this.#goodVersion(fleet, name, member));
    const good = [...answers.values()].filter((answer) => typeof answer !== "string");
    const unknown = takers.filter((member) => answers.get(member) === "unknown");
    if (good.length === 0 && unknown.length > 0) {
      throw new Error(
        `The files of ${listNames(unknown)} are not known yet. Check 'serf doctor', and repeat it`,
      );
    }
    const value = retained.table.valueOf(name);
    const withValue = good.filter((base) =>
      value !== undefined && base.version === versionIn(value).version &&
      base.files === fleet.facts.get(base.holder)!.retained?.files
    );
    return withValue.length > 0 ? withValue : good;
  }

  async #goodVersion({ facts }: Fleet, name: string, holder: string): Promise<Base | "none" | "unknown"> {
    const { good } = facts.get(holder)!;
    if (good?.files !== undefined) return { ...identityOf(good), holder };
    // Version 1.5.0 tells no good version. A later one tells a newer retained value, even if it will never run that.
    const history = await askMember(this.#leader, holder, name, facts.get(holder));
    if (history === undefined || good !== undefined && history.hasRetained) return "unknown";
    const success = goodVersionOf(history.runs, undefined);
    return success === undefined ? "none" : { ...identityOf(success), holder };
  }
}

/** @returns undefined if no target has had a version. @throws {Error} if they differ. */
function onlyBase(candidates: readonly Base[]): Base | undefined {
  const groups = [...Map.groupBy(candidates, identityKey).values()];
  if (groups.length <= 1) return candidates[0];
  const versions = groups.slice(0, LISTED_MAX).map((same) =>
    `${quoted(same[0]!)} on ${listNames(same.map(({ holder }) => holder))}`
  );
  throw new Error(
    `The targets have different versions, so it is not clear whose files to keep: ${versions.join("; ")}. ` +
      "Select hosts with one version, or name all files without -keep-files",
  );
}
