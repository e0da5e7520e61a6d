/** DNS server options. Part of the option table in agent_options.ts. */
import { option } from "./agent_option.ts";

export const DNS = {
  dnsAddr: option(
    { key: "dns_addr", flag: "dns-addr", hint: "=127.0.0.1:8600", type: "text", since: false },
    "The UDP and TCP address of the DNS server, which uses the member list to resolve names such as " +
      "'web.service.serf'. The server is off by default. If you omit the host, as in ':8600', the agent " +
      "listens on the loopback address. DNS doesn't use tokens, so any host in 'allowed_networks' that can " +
      "reach the server can look up members and tags.",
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
  dnsAnswerLimit: option(
    { key: "dns_answer_limit", type: "positive", reload: true, since: false },
    "The maximum number of A or AAAA records in a DNS answer. The agent picks them at random for each " +
      "query. Set this to 1 to spread the load from clients that sort the addresses, as glibc does. Don't " +
      "set it on an agent that a load balancer queries. By default, there is no limit. SRV answers are " +
      "never limited.",
  ),
  dnsFallback: option(
    { key: "dns_fallback", type: "bool", reload: true, since: false },
    "If no copy (instance) of a service passes its health check, return the failing copies in DNS answers. " +
      "Even with this option, a copy is omitted if it is drained, if it has no check result yet, or if its " +
      "check sets 'may_fail'.",
  ),
};
