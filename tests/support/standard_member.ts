/** Lets a simulated member look like an agent without the extensions of the protocol. */
import { encodeTags } from "../../lib/serf/members/tags.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";

/** The running node announces its tags without the extension level, until it restarts or changes its tags. */
export function removeMark({ life: { serf } }: SimNode<SerfLife>): void {
  serf.memberlist.updateMeta(encodeTags(serf.tags, 5), 0, () => {});
}
