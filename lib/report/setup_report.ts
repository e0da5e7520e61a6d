/**
 * The section of an agent's report that lists mistakes in the host's setup. Health checks do not catch these mistakes.
 */
import { OUTPUT } from "../base/guest_view.ts";
import { described, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";

/** The maximum length of each list and of each string in it, so that the lists take up little of the report. */
export const MISTAKES_MAX = 8;
export const MISTAKE_LENGTH_MAX = 256;

const VANISHED_SERVICE = objectOf({
  service: TEXT,
  atMs: described(NUMBER, "When the agent started or reloaded."),
});
export type VanishedService = Of<typeof VANISHED_SERVICE>;

const CONFIG_WARNING = objectOf({
  place: described(TEXT, "The file, with the line and the option if they are known."),
  text: OUTPUT,
});
export type ConfigWarning = Of<typeof CONFIG_WARNING>;

const UNBOUND_COPY = objectOf({ service: TEXT, port: NUMBER });
export type UnboundCopy = Of<typeof UNBOUND_COPY>;

const UNKNOWN_NAME = objectOf({
  name: described(TEXT, "Such as '_wbe._tcp.serf'."),
  service: described(TEXT, "The service that it stands for; '' if no service can have such a name."),
  count: described(NUMBER, "The number of queries."),
});
export type UnknownName = Of<typeof UNKNOWN_NAME>;

const SILENT_NAME = objectOf({
  name: TEXT,
  ageMs: described(NUMBER, "The time since the last of the regular queries."),
});
export type SilentName = Of<typeof SILENT_NAME>;

/** Each field is omitted if it is empty. */
export const SETUP_FIELDS = {
  advertisedBridge: described(
    TEXT,
    "The container bridge whose address an agent advertises while it is alone.",
  ),
  advertisedName: described(TEXT, "The host name in 'advertise', which the agent resolved at startup."),
  vanishedServices: described(
    listOf(VANISHED_SERVICE),
    "The services that lost their checks in an agent restart within the last hour.",
  ),
  removedServices: described(
    listOf(VANISHED_SERVICE),
    "The services that lost their checks in a reload within the last hour.",
  ),
  unknownNames: described(
    listOf(UNKNOWN_NAME),
    "DNS names that do not exist, and that clients keep asking for.",
  ),
  silentNames: described(listOf(SILENT_NAME), "DNS names whose regular queries stopped in the last hour."),
  /** This field and the next two are present only for a few seconds after a diagnosis requests them. */
  configWarnings: described(listOf(CONFIG_WARNING), "Warnings from 'serf validate'."),
  rescuedFiles: described(
    listOf(TEXT),
    "The directories that hold files which applications wrote into versions that were later deleted.",
  ),
  unboundCopies: described(listOf(UNBOUND_COPY), "Passing copies with nothing listening on their port."),
};
