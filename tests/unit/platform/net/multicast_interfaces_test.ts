/** The multicast sockets on a simulated Linux host whose interfaces change. */
import { deepEqual, equal, rejects } from "../../../support/assert.ts";
import { nextTurn } from "../../../lab/waiting.ts";
import { FaultHook } from "../../../../lib/platform/faults.ts";
import { openMulticast } from "../../../../lib/platform/net/deno_multicast.ts";

const V4 = "224.0.0.251";
const V6 = "ff02::fb";
const PORT = 5353;

class Device {
  /** The number of memberships in each group, as the kernel counts them. */
  readonly users = { [V4]: 0, [V6]: 0 };
  constructor(readonly name: string, readonly index: number, public addresses: string[]) {}
}

class FakeSocket {
  readonly joined: [group: string, index: number][] = [];
  #read = Promise.withResolvers();

  constructor(readonly host: FakeHost, readonly hostname: string, readonly port: number) {}

  joinMulticastV4(group: string, address: string) {
    return this.#join(group, this.host.devices.find(({ addresses }) => addresses.includes(address)), address);
  }

  joinMulticastV6(group: string, index: number) {
    return this.#join(group, this.host.device(index));
  }

  #join(group: string, device?: Device, address = "") {
    if (device === undefined || this.host.refused.has(device.name) || this.host.refused.has(address)) {
      return Promise.reject(new Error("No such device (os error 19)"));
    }
    if (this.joined.length === 20 || this.joined.some(([, index]) => index === device.index)) {
      return Promise.reject(new Error("No more memberships"));
    }
    this.joined.push([group, device.index]);
    device.users[group]++;
    return Promise.resolve();
  }

  receive() {
    return this.#read.promise;
  }

  deliver(hostname: string): void {
    const read = this.#read;
    this.#read = Promise.withResolvers();
    read.resolve([new Uint8Array(1), { hostname, port: 9 }]);
  }

  send(_bytes, { hostname }) {
    this.host.sent.push(`${this.hostname} ${hostname}`);
    return Promise.resolve();
  }

  close(): void {
    if (!this.host.sockets.delete(this)) return;
    for (const [group, index] of this.joined) {
      const users = this.host.device(index)?.users;
      if (users?.[group] > 0) users[group]--;
    }
    this.#read.promise.catch(() => {});
    this.#read.reject(new Deno.errors.BadResource());
  }
}

class FakeHost {
  devices: Device[] = [];
  readonly sockets = new Set<FakeSocket>();
  /** The interfaces and addresses that cannot join a group, and the addresses that cannot be bound. */
  readonly refused = new Set<string>();
  readonly skipped: string[] = [];
  readonly sent: string[] = [];
  link;
  #lastIndex = 0;

  add(name: string, addresses: string[], index = ++this.#lastIndex): Device {
    this.devices = [
      ...this.devices.filter((device) => device.name !== name),
      new Device(name, index, addresses),
    ];
    return this.devices.at(-1)!;
  }

  device(index: number): Device | undefined {
    return this.devices.find((device) => device.index === index);
  }

  networkInterfaces() {
    return this.devices.flatMap(({ name, index, addresses }) =>
      addresses.map((address) => {
        const family = address.includes(":") ? "IPv6" : "IPv4";
        return { name, address, family, scopeid: address.startsWith("fe80:") ? index : 0 };
      })
    );
  }

  listenDatagram({ hostname, port, reuseAddress, loopback }) {
    // Other agents on this host need both options.
    deepEqual([reuseAddress, loopback], [true, true]);
    if (this.refused.has(hostname)) throw new Error("Cannot assign requested address");
    const socket = new FakeSocket(this, hostname, port);
    this.sockets.add(socket);
    return socket;
  }

  async open(): Promise<void> {
    this.link = await openMulticast(
      { interfaceName: "", port: PORT, groups: [V4, V6] },
      {
        onPacket: (packet, reply) => reply(packet),
        onSkipped: (...words) => this.skipped.push(words.join(" ")),
      },
      new FaultHook(),
      this,
    );
  }

  /** @returns the source and the destination of each packet, or the error. */
  async poll(): Promise<string[]> {
    const end = this.link.query(new Uint8Array(1), () => {}, ({ message }) => this.sent.push(message));
    await nextTurn();
    end();
    return this.sent.splice(0);
  }

  /** Sends a question to a group on a device. @returns the destinations of the replies. */
  async ask(device: Device, group: string): Promise<string[]> {
    const bound = group === V4 ? [V4, "0.0.0.0"] : [`${V6}%${device.name}`, "::"];
    for (const socket of device.users[group] > 0 ? this.sockets : []) {
      if (socket.port === PORT && bound.includes(socket.hostname)) {
        socket.deliver(group === V4 ? "10.0.0.9" : "fe80::9");
      }
    }
    await nextTurn();
    return this.sent.splice(0).map((packet) => packet.split(" ")[1]);
  }

  async answersOnce(device: Device): Promise<void> {
    deepEqual([await this.ask(device, V4), await this.ask(device, V6)], [["10.0.0.9"], [
      `fe80::9%${device.name}`,
    ]]);
  }
}

const ADDRESSES = ["10.0.0.1", "fe80::1"];

function withEth0() {
  const host = new FakeHost();
  host.add("lo", ["127.0.0.1", "::1"]);
  return { host, eth0: host.add("eth0", ADDRESSES) };
}

Deno.test("multicast: a query leaves each interface once per family, from its first address that works", async () => {
  const { host, eth0 } = withEth0();
  eth0.addresses = ["10.0.0.7", ...ADDRESSES, "10.0.0.8"];
  host.refused.add("10.0.0.7");
  await host.open();
  deepEqual(await host.poll(), [`127.0.0.1 ${V4}`, `10.0.0.1 ${V4}`, `:: ${V6}%eth0`]);
  deepEqual(host.skipped, []);
});

for (const remaining of [[], ["fd00::1"]]) {
  Deno.test(`multicast: an interface answers as soon as its addresses return, after polls at which it had only [${remaining}]`, async () => {
    const { host, eth0 } = withEth0();
    await host.open();
    eth0.addresses = remaining;
    for (let poll = 0; poll < 2; poll++) await host.poll();
    eth0.addresses = ADDRESSES;
    await host.answersOnce(eth0);
  });
}

for (const kind of ["a new", "its former"]) {
  Deno.test(`multicast: an interface that is recreated with ${kind} index answers after each poll`, async () => {
    const { host, eth0: { index } } = withEth0();
    await host.open();
    const eth0 = host.add("eth0", ADDRESSES, kind === "a new" ? undefined : index);
    deepEqual(await host.ask(eth0, V4), []);
    for (let poll = 0; poll < 2; poll++) {
      await host.poll();
      await host.answersOnce(eth0);
    }
  });
}

Deno.test("multicast: an interface that is listed after 60 bridges answers once, and sends queries", async () => {
  const host = new FakeHost();
  for (let i = 0; i < 60; i++) host.add(`br${i}`, [`172.18.${i}.1`]);
  const eth0 = host.add("eth0", ADDRESSES);
  await host.open();
  equal((await host.poll()).length, 62);
  await host.answersOnce(eth0);
  deepEqual([await host.ask(host.devices[0], V4), host.skipped], [["10.0.0.9"], []]);
});

Deno.test("multicast: the receiving socket joins too, and binds to all addresses if it must, as on Windows", async () => {
  const { host, eth0 } = withEth0();
  host.refused.add(V4).add(`${V6}%eth0`);
  await host.open();
  await host.answersOnce(eth0);
  const receiver = [...host.sockets].find(({ hostname, port }) => hostname === "0.0.0.0" && port === PORT);
  deepEqual(receiver.joined, [[V4, 1], [V4, 2]]);
});

Deno.test("multicast: an interface that cannot be joined is reported once, and again if it has worked since", async () => {
  const { host, eth0 } = withEth0();
  const lines = [V4, V6].map((group) => `eth0 ${group} no such device`);
  host.refused.add("eth0");
  await host.open();
  const { size } = host.sockets;
  deepEqual([await host.poll(), host.skipped, host.sockets.size], [[`127.0.0.1 ${V4}`], lines, size]);
  host.refused.clear();
  await host.poll();
  await host.answersOnce(eth0);
  host.refused.add("eth0");
  await host.poll();
  deepEqual(host.skipped, [...lines, ...lines]);
});

Deno.test("multicast: only the 32 interfaces that vanished last keep a socket", async () => {
  const { host, eth0 } = withEth0();
  await host.open();
  const { size } = host.sockets;
  const startAndStopContainers = async (count: number) => {
    for (let i = 0; i < count; i++) {
      host.add(`veth${count}-${i}`, ["fe80::2"]);
      await host.poll();
      await host.answersOnce(eth0);
      host.devices.pop();
    }
  };
  await startAndStopContainers(40);
  await host.poll();
  equal(host.sockets.size, size + 32);
  eth0.addresses = [];
  await startAndStopContainers(10);
  eth0.addresses = ADDRESSES;
  await host.answersOnce(eth0);
});

Deno.test("multicast: a query fails while no interface has an address, and the sockets stay open", async () => {
  const host = new FakeHost();
  const eth0 = host.add("eth0", ADDRESSES);
  await host.open();
  eth0.addresses = [];
  deepEqual(await host.poll(), ["No multicast listeners could be started"]);
  await host.answersOnce(eth0);
});

Deno.test("multicast: no socket stays open after a failed start, or after closing during a poll", async () => {
  const { host } = withEth0();
  host.refused.add("lo").add("eth0");
  await rejects(host.open(), /No multicast listeners/);
  equal(host.sockets.size, 0);
  host.refused.clear();
  for (const isPolling of [false, true]) {
    await host.open();
    if (isPolling) host.link.query(new Uint8Array(1), () => {}, () => {})();
    host.link.close();
    await nextTurn();
    deepEqual([host.sockets.size, host.sent], [0, []]);
  }
});
