/** Changes the tags of an agent: first in its tags file, then in the cluster. */
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { Files } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import type { DiskWatch } from "./disk_watch.ts";
import { checkTagsLength, writeTagsFile } from "./tags_file.ts";

type Tags = ReadonlyMap<string, string>;

export interface TagsOwner {
  readonly config: Pick<AgentConfig, "protocol" | "tagsFile">;
  readonly serf: Serf;
  readonly disk: DiskWatch;
  readonly logger: Logger;
}

/**
 * @param change returns the new tags. It receives the present ones when all earlier changes are written, so that no change
 *   undoes another.
 * @throws the errors of `Agent.replaceTags`.
 */
export async function changeTags(
  { config: { protocol, tagsFile }, serf, disk, logger }: TagsOwner,
  files: Files,
  change: (tags: Tags) => Tags,
): Promise<void> {
  const newTags = (): Tags => {
    const tags = change(serf.tags);
    // Checked before the file is written, because an agent cannot start if the tags in the file are too long.
    checkTagsLength(tags, protocol & 0xff);
    return tags;
  };
  const gossip = (tags: Tags): Promise<void> =>
    new Promise((resolve, reject) =>
      serf.setTags(tags, (error) => error === undefined ? resolve() : reject(error))
    );
  if (tagsFile === "") return await gossip(newTags());
  let gossiped: Promise<void> | undefined;
  await disk.inTurn(tagsFile, async () => {
    const tags = newTags();
    await writeTagsFile(tagsFile, tags, files).catch((error) => {
      logger.log(LogLevel.error, `agent: ${errorText(error)}`);
      throw error;
    });
    // The next change does not wait for the gossip.
    gossiped = gossip(tags);
  });
  await gossiped;
}
