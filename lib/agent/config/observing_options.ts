/** Logging and metrics options. Part of the option table in agent_options.ts. */
import { option } from "./agent_option.ts";

export const OBSERVING = {
  logLevel: option({
    key: "log_level",
    flag: "log-level",
    hint: "=info",
    type: "text",
    default: "INFO",
    values: ["trace", "debug", "info", "warn", "err"],
    reload: true,
    since: "0.9.4",
  }, "The lowest level to log: trace, debug, info, warn or err."),
  logFormat: option(
    { key: "log_format", type: "text", default: "text", since: false },
    "The format of the agent's output: 'text' or 'json'. With 'json', each line is a JSON object with the " +
      "fields 'time', 'level' and 'message'.",
  ),
  enableSyslog: option(
    { key: "enable_syslog", flag: "syslog", type: "bool", since: "0.9.4" },
    "Also send the log to syslog.",
  ),
  syslogFacility: option(
    { key: "syslog_facility", type: "text", default: "LOCAL0", since: "0.9.4" },
    "The syslog facility, such as 'DAEMON' or one of 'LOCAL0' through 'LOCAL7'.",
  ),
  statsiteAddr: option(
    { key: "statsite_addr", type: "text", since: "0.9.4" },
    "The 'host:port' of a statsite server. The agent sends its metrics to this server over TCP.",
  ),
  statsdAddr: option(
    { key: "statsd_addr", type: "text", since: "0.9.4" },
    "The 'host:port' of a statsd server. The agent sends its metrics to this server over UDP.",
  ),
  diagnosisIntervalMs: option(
    { key: "diagnosis_interval", type: "duration", range: ["10s", "1h"], since: false },
    "How often the agent automatically runs the 'serf doctor' diagnosis. Give a duration such as '5m'. The " +
      "findings appear in the agent's metrics and history. Automatic diagnosis is off by default. Each " +
      "diagnosis involves up to 32 other members, so set this option on only two or three agents.",
  ),
};
