/** Points out host settings that are probably mistakes but could be intentional. */
import { nearestWord } from "../../base/spelling.ts";
import type { Remark } from "../finding.ts";
import { sharedRemarks } from "../remarks.ts";
import type { ReportIndex } from "../report_index.ts";
import { servicesOf } from "../../report/services.ts";
import { ageText, listNames } from "../../base/human_text.ts";
import { portsOf } from "../../base/service_copy.ts";

export function vanishedServices({ reports }: ReportIndex): Remark[] {
  const remarks = reports.flatMap(({ name: member, vanishedServices = [] }) =>
    vanishedServices.map(({ service }) => ({
      member,
      text: (hosts: string) =>
        `The service ${service} disappeared from ${hosts} after a restart in the last hour: no check has its tag any more. ` +
        "If this was unintended, restore the check in a file that ends in .json or .serf, and run 'serf reload' there.",
    }))
  );
  return sharedRemarks("service-vanished", remarks);
}

/** Reports only the last copy, because removing one of several is routine. */
export function removedServices({ self, reports }: ReportIndex): Remark[] {
  const isLeft = (service: string) => servicesOf(self.members, service).services.length > 0;
  const remarks = reports.flatMap(({ name: member, removedServices = [] }) =>
    removedServices.filter(({ service }) => !isLeft(service)).map(({ service }) => ({
      member,
      text: (hosts: string) =>
        `The service ${service} lost its last copy after a reload on ${hosts} in the last hour. ` +
        "If this was unintended, rerun 'serf app add' there with its process, or restore its check.",
    }))
  );
  return sharedRemarks("service-removed", remarks);
}

/** Only a remark, because the cluster may be meant for the host's own containers. */
export function advertisedBridge({ self: { name, address, advertisedBridge } }: ReportIndex): Remark[] {
  if (advertisedBridge === undefined) return [];
  const text = `${name} is alone, and advertises ${address} on ${advertisedBridge}, a container bridge. ` +
    "To let other hosts join, set 'advertise' to an address that they can reach, restart the agent, and give them that address.";
  return [{ code: "bridge-advertised", text, members: [name] }];
}

export function configWarnings({ reports }: ReportIndex): Remark[] {
  const remarks = reports.flatMap(({ name: member, configWarnings = [] }) =>
    configWarnings.map(({ place, text }) => ({
      member,
      text: (hosts: string) => `'serf validate' warns on ${hosts}: ${place}: ${text}`,
    }))
  );
  return sharedRemarks("config-warning", remarks);
}

/** Only a remark: a numeric tag value may not be a port, and a firewall can forward a port that nothing listens on. */
export function unboundCopies({ reports }: ReportIndex): Remark[] {
  const remarks = reports.flatMap(({ name: member, unboundCopies = [] }) =>
    unboundCopies.map(({ service, port }) => ({
      member,
      text: (hosts: string) =>
        `The service ${service} is published with port ${port} on ${hosts}, but nothing there is listening on that TCP or UDP port. ` +
        "If the service has moved, update its check's tag, and run 'serf reload' there.",
    }))
  );
  return sharedRemarks("port-unused", remarks);
}

/** Ignores known services. A service with no passing copy is also missing from DNS, but has its own finding. */
export function unknownNames({ self, reports }: ReportIndex): Remark[] {
  const asked = reports.flatMap(({ name: member, unknownNames = [] }) =>
    unknownNames.map((unknown) => ({ member, ...unknown }))
  );
  if (asked.length === 0) return [];
  const tags = self.members.flatMap(({ tags }) => Object.entries(tags));
  const checked = self.members.flatMap(({ copies = [] }) => copies.map(({ service }) => service));
  const withPorts = tags.filter(([, value]) => portsOf(value).length > 0).map(([key]) => key);
  const services = [...new Set([...checked, ...withPorts].map((name) => name.toLowerCase()))].sort();
  const remarks = asked.filter(({ service }) => !services.includes(service)).map((
    { member, name, service },
  ) => ({
    member,
    text: (hosts: string) =>
      `A client keeps asking the DNS server on ${hosts} for ${name}, which does not exist. ${
        choicesText(service, services)
      }`,
  }));
  return sharedRemarks("name-unknown", remarks);
}

/** When a load balancer dies, its local agent stays healthy and only sees the DNS queries stop. */
export function silentNames({ reports }: ReportIndex): Remark[] {
  const remarks = reports.flatMap(({ name: member, silentNames = [] }) =>
    silentNames.map(({ name, ageMs }) => ({
      member,
      text: (hosts: string) =>
        `A client that regularly queried the DNS server on ${hosts} for ${name} stopped ${ageText(ageMs)}. ` +
        "If that is a load balancer, check that it is still running.",
    }))
  );
  return sharedRemarks("dns-client-silent", remarks);
}

function choicesText(wanted: string, services: readonly string[]): string {
  if (services.length === 0) return "The cluster has no services.";
  const list = `The ${services.length === 1 ? "only service is" : "services are"} ${listNames(services)}.`;
  if (wanted === "") return `${list} DNS names have the form NAME.service or _NAME._tcp.`;
  const nearest = services.length > 1 ? nearestWord(wanted, services) : undefined;
  return nearest === undefined ? list : `${list} Did you mean ${nearest}?`;
}

export function rescuedFiles({ reports }: ReportIndex): Remark[] {
  const remarks = reports.flatMap(({ name: member, rescuedFiles: paths = [] }) =>
    paths.map((path) => ({
      member,
      text: (hosts: string) =>
        `Files that an application wrote outside DATA_DIR were moved to ${path} on ${hosts}. ` +
        "Copy what you need, and then delete that directory. To keep such files in place, use 'serf app persist'.",
    }))
  );
  return sharedRemarks("files-rescued", remarks);
}
