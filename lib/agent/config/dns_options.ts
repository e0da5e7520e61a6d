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
    "The domain that the DNS server answers for. The server refuses queries for other domains.",
  ),
  dnsTtlMs: option(
    { key: "dns_ttl", type: "duration", range: ["1s", "1h"], reload: true, since: false },
    "How long clients may cache a DNS answer, in whole seconds. This also applies to negative answers. By " +
      "default, clients are told not to cache answers. If you allow caching, a failed service can keep " +
      "receiving requests until the cached answers expire.",
  ),
  dnsFallback: option(
    { key: "dns_fallback", type: "bool", reload: true, since: false },
    "If no copy (instance) of a service passes its health check, answer with the failing copies instead. A " +
      "copy is still left out if it is drained, if it has no check result yet, or if its check sets " +
      "'may_fail'.",
  ),
};
