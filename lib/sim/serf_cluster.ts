/** A simulated cluster that runs Serf on every node and checks Serf's invariants. */
import type { SerfEvent } from "../serf/events.ts";
import { SerfChecker } from "./serf_checkers.ts";
import { type MemberSight, SerfLife, type SerfLifeOptions } from "./serf_life.ts";
import { SimCluster, type SimClusterOptions } from "./sim_cluster.ts";
import type { SimNode } from "./sim_node.ts";

/** A simulated cluster of nodes that run Serf. */
export class SerfCluster extends SimCluster<SerfLife> {
  /** Checks that the nodes follow the rules of Serf. Undefined if the cluster was created with `checked: false`. */
  readonly serfChecker: SerfChecker | undefined;

  /** @param choose returns the options of a node. Called at each start of the node. */
  constructor(options: SimClusterOptions, choose: (node: SimNode<SerfLife>) => SerfLifeOptions = () => ({})) {
    super(options, (node, ports) => {
      const chosen = choose(node);
      const onEvent = (event: SerfEvent) => {
        this.serfChecker?.onEvent(node, event);
        chosen.onEvent?.(event);
      };
      return new SerfLife(node, ports, { ...chosen, onEvent });
    });
    if (this.checker === undefined) return;
    const checker = new SerfChecker(this.nodes);
    this.serfChecker = checker;
    this.checker.also((observer) => checker.check(observer));
  }

  override formAtOnce(among: readonly SimNode<SerfLife>[] = this.nodes): void {
    super.formAtOnce(among);
    for (const { life } of among) life.serf.events.assumeMembership();
  }

  /** True if `subject` has one of these statuses in the member tables of all other running nodes. */
  allSeeMember(subject: SimNode<SerfLife>, ...sights: MemberSight[]): boolean {
    return this.running.every((observer) =>
      observer === subject || sights.includes(observer.life.sight(subject.name))
    );
  }

  /**
   * True if the member table of each running node is correct: all running nodes are alive and have their current
   * tags, and no other node is alive.
   */
  membersConverged(): boolean {
    const running = this.running;
    return this.converged() &&
      running.every((observer) => running.every((subject) => showsAsItIs(observer, subject)));
  }

  /** Returns the member table of each running node as text, for the message of a failed assertion. */
  describeMembers(): string {
    return this.running.map((observer) => {
      const seen = this.nodes.map(({ name }) => `${name} ${observer.life.sight(name)}`);
      return `${observer.name}: ${seen.join(", ")}`;
    }).join("\n");
  }
}

function showsAsItIs(observer: SimNode<SerfLife>, subject: SimNode<SerfLife>): boolean {
  if (observer.life.sight(subject.name) !== "alive") return false;
  const shown = observer.life.serf.member(subject.name)!.tags;
  const own = subject.life.serf.localMember().tags;
  return shown.size === own.size && [...own].every(([key, value]) => shown.get(key) === value);
}
