/** Implements `serf rtt`, which estimates the round-trip time between two nodes. */
import { goFixed, goQuote } from "../../base/go_text.ts";
import { type Coordinate, distanceSeconds } from "../../coordinate/coordinate.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { CommandFailure, defineCommand, orFail, UsageFailure } from "../command.ts";
import { printable } from "../output.ts";
import { RPC_FLAGS, withClient } from "../rpc_options.ts";

/** Estimates the round-trip time between two nodes from their network coordinates. */
export default defineCommand({
  name: "rtt",
  args: "[options] node1 [node2]",
  about: [
    "Estimates the round-trip time between two nodes. Agents continuously measure round-trip times, and " +
    "use them to give each node a position on a virtual map. The estimate is the distance between the two " +
    "nodes on that map. The command doesn't send any packets between the nodes.",
    "Use the node names that 'serf members' shows. If you omit node2, it defaults to the agent's own node.",
  ],
  flags: RPC_FLAGS,
  // Validate the node names after connecting, so that a connection error is reported first, as in HashiCorp's Serf.
}, (context) =>
  withClient(context, async (client) => {
    const [from, to] = await twoNames(context.flags.rest, client);
    const a = await coordinateOf(from, client);
    const b = await coordinateOf(to, client);
    if (a.vec.length !== b.vec.length) {
      throw new CommandFailure("Error getting coordinates: coordinate dimensionality does not match");
    }
    const rttMs = distanceSeconds(a, b) * 1000;
    context.platform.ui.out(printable`Estimated ${from} <-> ${to} rtt: ${goFixed(rttMs, 3)} ms\n`);
  }));

async function twoNames(names: readonly string[], client: RpcClient): Promise<[string, string]> {
  const [first, second] = names;
  if (first === undefined || names.length > 2) {
    throw new UsageFailure("One or two node names must be specified");
  }
  if (second !== undefined) return [first, second];
  const stats = await orFail("Error querying agent", client.stats());
  return [first, stats.get("agent")?.get("name") ?? ""];
}

async function coordinateOf(node: string, client: RpcClient): Promise<Coordinate> {
  const coordinate = await orFail("Error getting coordinates", client.coordinate(node));
  if (coordinate === undefined) {
    throw new CommandFailure(`Could not find a coordinate for node ${goQuote(node)}`);
  }
  return coordinate;
}
