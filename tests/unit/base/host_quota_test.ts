import { deepEqual, equal, ok } from "../../support/assert.ts";
import { HostQuota, type QuotaUser } from "../../../lib/base/host_quota.ts";

class Holder implements QuotaUser {
  isEvicted = false;

  constructor(readonly host: string) {}

  onEvicted(): void {
    this.isEvicted = true;
  }
}

/** Adds `count` holders of one host. Each has an amount of 1. */
function fill(quota: HostQuota<Holder>, host: string, count: number): Holder[] {
  return Array.from({ length: count }, () => {
    const holder = new Holder(host);
    ok(quota.set(holder, 1));
    return holder;
  });
}

const remaining = (holders: Holder[]) => holders.filter((holder) => !holder.isEvicted).length;

Deno.test("HostQuota: one host can use the whole quota until another host needs some of it", () => {
  const quota = new HostQuota<Holder>(4);
  const holders = fill(quota, "a", 4);
  quota.touch(holders[0]!);
  const [added] = fill(quota, "b", 1);
  deepEqual(holders.map((holder) => holder.isEvicted), [false, true, false, false]);
  equal(added!.isEvicted, false);
  equal(quota.total, 4);
});

Deno.test("HostQuota: when the quota is full, the host with the largest share makes room by evicting one of its own holders", () => {
  const quota = new HostQuota<Holder>(10);
  const holders = fill(quota, "a", 7);
  const other = fill(quota, "b", 3);
  fill(quota, "a", 1);
  deepEqual([remaining(holders), remaining(other)], [6, 3]);
});

Deno.test("HostQuota: a new host gets a share even if many hosts have filled the quota with one holder each", () => {
  const quota = new HostQuota<Holder>(100);
  const holders = Array.from({ length: 100 }, (_, i) => fill(quota, `host-${i}`, 1)[0]!);
  equal(remaining(fill(quota, "added", 1)), 1);
  ok(holders[0]!.isEvicted);
  equal(remaining(holders), 99);
});

Deno.test("HostQuota: a request that exceeds the quota is refused if it would give its host the largest share", () => {
  const quota = new HostQuota<Holder>(100);
  const small = new Holder("a");
  const large = new Holder("b");
  ok(quota.set(small, 30));
  ok(quota.set(large, 40));
  equal(quota.set(large, 71), false);
  equal(quota.set(large, 101), false);
  equal(quota.total, 70);
  ok(quota.set(small, 40) && quota.set(large, 60));
  // `large` has 60, more than the 50 requested here, so it is evicted.
  ok(quota.set(small, 50));
  deepEqual([small.isEvicted, large.isEvicted, quota.total], [false, true, 50]);
  quota.set(small, 0);
  equal(quota.total, 0);
});
