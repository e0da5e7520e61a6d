/** `serf join` between two new hosts with the same name. Its warning has to wait for a ping across the network. */
import { OURS } from "../lab/binaries.ts";
import { CAN_MAKE_NETWORKS, NetworkLab } from "../lab/network/network_lab.ts";
import { match, ok } from "../support/assert.ts";
import { RunningChild } from "../support/running_child.ts";

for (const delayMs of [0, 20, 100]) {
  Deno.test({
    name: `faults: join warns about a host with the same name, with a delay of ${delayMs} ms each way`,
    ignore: OURS === undefined || !CAN_MAKE_NETWORKS,
    async fn() {
      await using lab = await NetworkLab.create(2, 1);
      await using agents = new AsyncDisposableStack();
      for (const host of [1, 2]) {
        const [program, ...prefix] = lab.prefixFor(host);
        const args = [...prefix, OURS!, "agent", "-node=ubuntu", `-bind=${lab.addressOf(host)}`];
        const agent = agents.adopt(new RunningChild(program!, args, "/"), (each) => each.kill());
        ok(await agent.until("Log data will now stream in"), agent.stdout);
      }
      lab.setAll({ delayMs });
      const join = (host: number) => lab.run(2, `${OURS} join ${lab.addressOf(host)} 2>&1`);
      match(await join(2), /^Successfully joined .*\n$/, "a join to itself");
      match(await join(1), /^Successfully joined .*\nWarning: the host at .* is also named 'ubuntu'.*\n$/);
      match(await join(1), /is also named 'ubuntu'/, "a repeated join");
    },
  });
}
