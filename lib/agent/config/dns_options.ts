/** The options of the DNS server, as a part of the table in agent_options.ts. */
import { option } from "./agent_option.ts";

export const DNS = {
  dnsAddr: option(
    { key: "dns_addr", flag: "dns-addr", hint: "=127.0.0.1:8600", type: "text", since: false },
    "The address to listen on for DNS, over UDP and TCP. The agent answers names such as 'web.service.serf' from its " +
      "member list. By default there is no DNS server. Without a host (':8600') it is the loopback address. DNS has no " +
      "tokens: every host that reaches the address and is in 'allowed_networks' can look up members and tags.",
  ),
  dnsDomain: option(
    { key: "dns_domain", type: "text", default: "serf", reload: true, since: false },
    "The domain of the names that -dns-addr answers. Queries for other domains are refused.",
  ),
  dnsTtlMs: option(
    { key: "dns_ttl", type: "duration", range: ["1s", "1h"], reload: true, since: false },
    "How long clients may keep an answer of -dns-addr, also a negative one, in whole seconds. By default they must " +
      "not keep it. A failed service gets requests for this much longer.",
  ),
  dnsFallback: option(
    { key: "dns_fallback", type: "bool", reload: true, since: false },
    "If no copy of a service passes, DNS answers with the copies that fail. It never answers with those that are " +
      "drained, have no result yet, or have 'may_fail'.",
  ),
};
