/** A few web hosts with whole agents, and what an operator and a client see of them. */
import { decodeReply, encodeQuery } from "../../lab/dns_client.ts";
import type { Machine } from "../../lab/doctor/machine.ts";
import { askDoctor } from "../../lab/doctor/run.ts";
import { DNS_OPTIONS, SERVICE_FAULTS } from "../../lab/doctor/service_faults.ts";
import { DoctorWorld } from "../../lab/doctor/world.ts";
import type { Diagnosis } from "../../../lib/doctor/finding.ts";

export class Site extends DoctorWorld {
  /** Runs the DNS server and the doctor. */
  readonly lb = this.members[0]!;

  static async start(size = 3, isEncrypted = false): Promise<[Site, ...Machine[]]> {
    const site = new Site({ seed: 1, size, isEncrypted, hasServices: true });
    site.lb.configure(DNS_OPTIONS);
    await site.form();
    return [site, ...site.members.slice(1)];
  }

  async suffer(fault: keyof typeof SERVICE_FAULTS, host: Machine, forMs: number): Promise<void> {
    SERVICE_FAULTS[fault](this, [host], this.random(fault), this.lb);
    await this.run(forMs);
  }

  async diagnose(at = this.lb): Promise<Diagnosis> {
    return (await askDoctor(this, at))!;
  }

  /** The findings and the notes, such as `note port-unused n1`. */
  async codes(at = this.lb): Promise<string[]> {
    return codesOf(await this.diagnose(at));
  }

  /** The hosts whose application a client reaches through the SRV records of a name. */
  reached(name = "_web._tcp.serf", at = this.lb): string[] {
    const reply = at.platform.askDns?.(encodeQuery(name, "SRV"));
    return (reply === undefined ? [] : decodeReply(reply).answers).flatMap(({ data: { target, port } }) => {
      const { name, app } = this.named(target.split(".")[0]);
      return app.port === port ? name : [];
    }).sort();
  }
}

export function codesOf({ findings, remarks = [] }: Diagnosis): string[] {
  return [...findings, ...remarks].map(({ severity = "note", code, members }) =>
    `${severity} ${code} ${members}`
  );
}
