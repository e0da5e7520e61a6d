/** Lists every free text that a client without a token can read, so that a new field needs a decision. */
import { FAILURE, guestView, HIDDEN, OUTPUT, OUTPUT_LINES } from "../../../lib/base/guest_view.ts";
import { listOf, mapOf, objectOf, type Schema, TEXT } from "../../../lib/base/schema.ts";
import { ROUTES } from "../../../lib/http/routes.ts";
import { type CommandSpec, RPC_COMMANDS } from "../../../lib/rpc/commands.ts";
import { deepEqual } from "../../support/assert.ts";

/**
 * Add a field only if it can have neither arguments nor output of a handler or a check. Otherwise, give it a schema from
 * guest_view.ts. The texts of `diagnose` are safe because the rules get only what a guest may see.
 */
const HARMLESS: Readonly<Record<string, string>> = {
  "report": `name address cluster version keys undecryptable.address nameConflicts.name
    nameConflicts.addresses storms.senders.name storms.senders.example losses.kind
    losses.reason losses.senders.name handlers.command failedRuns.name serviceChecks.name
    serviceChecks.tags drains.target snapshot.path snapshot.error slowWrites.path
    failedWrites.path failedWrites.error nextStart.fault.text nextStart.toReload
    nextStart.toRestart nextStart.keys closedCopies.service closedCopies.address
    rejoinFault.members rejoinFault.error unlistedPartners
    joinFault.addresses joinFault.error joined.addresses members.name members.address
    members.seenFrom members.reason members.tags members.copies.service members.copies.value members.failedRuns
    members.version members.accusers.name members.tcpError checks.to checks.address
    checks.tcpError checks.udpError pings.to refusals.host refusals.member deployed.name deployed.version deployed.state restarting.member
    restarting.name nextStart.missingServers vanishedServices.service unknownNames.name
    removedServices.service pendingCatchUps
    unknownNames.service configWarnings.place unboundCopies.service unhandled undeployed failedRuns.repeat
    undeployedServices.service undeployedServices.name awaitedFiles.name advertisedBridge advertisedName
    installations.name installations.services installations.failure.version keptSets.name keptSets.version
    keptSets.files unremovedCopies.path silentNames.name lastReload.keys handlers.event handlers.failedEvent
    handlers.unresolved.event rescuedFiles failedElsewhere.name failedElsewhere.address failedElsewhere.seenFrom
    failedElsewhere.reason failedElsewhere.tags failedElsewhere.copies.service failedElsewhere.copies.value
    failedElsewhere.failedRuns failedElsewhere.version failedElsewhere.accusers.name failedElsewhere.tcpError
    failedMembers.name failedMembers.address failedMembers.tags failedMembers.copies.service
    failedMembers.copies.value`,
  "diagnose": `findings.code findings.text findings.evidence findings.advice findings.members links.to
    links.address links.tcpError links.udpError unchecked notes drained remarks.text remarks.members
    version findings.deployment services`,
  "/v1/failed-hosts": "results.member",
  "/v1/rollback-preview/{name}": "refusal",
  "history": `witnesses.name silent incidents.about incidents.reason incidents.seenBy splits.sides`,
  "services": `services.name services.copies.member services.copies.address services.copies.value
    unreported absent.member absent.services failedRuns.name failedRuns.members`,
  "rollout-progress": `results.member running.member running.step waiting end.retainFault end.skipped.member
    plan.targets plan.failing plan.interrupted plan.down plan.silent plan.older plan.left plan.withOnce
    plan.current plan.outside plan.previous.version plan.previous.payload plan.warnings
    plan.wayBack.from.version plan.wayBack.from.by plan.wayBack.from.from plan.wayBack.to.version
    plan.wayBack.to.payload plan.wayBack.running plan.fallback.version plan.fallback.payload
    plan.wayBack.others.version plan.wayBack.others.files plan.wayBack.others.payload
    plan.wayBack.others.label plan.wayBack.others.members plan.wayBack.stranded plan.wayBack.broken
    plan.withoutSecret plan.secrets
    plan.wayBack.present.version plan.wayBack.present.members plan.fallback.others plan.wayBack.advice
    plan.label plan.fallback.label plan.wayBack.changedFiles plan.kept.from plan.kept.names
    plan.retentionObstacle plan.wayBack.valueFault end.valueFault
    plan.forgotten plan.fallback.files sending.id sending.files.name sending.lacking.member`,
  "rollout-watch": `name version by from results.member running.member running.step waiting pending
    label autoRollback.version autoRollback.end.summary autoRollback.end.fault
    end.summary end.fault sending.id sending.files.name sending.lacking.member`,
  "deployed": `deployments.name deployments.runs.version deployments.runs.payload deployments.runs.by
    deployments.runs.from deployments.runs.members deployments.retained.version
    deployments.retained.payload deployments.catchingUp deployments.withoutRun rollouts.name
    rollouts.version rollouts.by rollouts.from rollouts.results.member rollouts.running.member
    rollouts.running.step rollouts.waiting rollouts.pending rollouts.end.summary rollouts.end.fault
    deployments.runs.files deployments.runs.label rollouts.sending.id rollouts.sending.files.name
    deployments.lastRelease.version deployments.lastRelease.files deployments.lastRelease.by
    deployments.lastRelease.from deployments.lastRelease.label deployments.lastRelease.failedRun.member
    rollouts.label rollouts.autoRollback.version rollouts.autoRollback.end.summary
    rollouts.autoRollback.end.fault rollouts.sending.lacking.member starting down silent older cut
    deployments.runs.parts.members deployments.runs.parts.by deployments.runs.parts.from
    deployments.runs.build deployments.secrets.file deployments.secrets.members deployments.secrets.sent.to
    deployments.secrets.sent.by deployments.secrets.sent.from deployments.secrets.sent.version`,
  "retained": `values.name values.payload values.from`,
  "/v1/members": `members.name members.address members.seenFrom members.reason members.tags
    members.copies.service members.copies.value members.version members.accusers.name
    members.tcpError members.failedRuns`,
  "/v1/members/{name}": `name address seenFrom reason tags copies.service copies.value version accusers.name
    tcpError failedRuns`,
  "/v1/targets": `targets labels`,
  "/v1/coordinates": `coordinates.name`,
  "/v1/keys": `keys.fingerprint`,
};

/** The replies that no schema describes. Their handlers must leave out such texts themselves. */
const WITHOUT_SCHEMA =
  "handshake auth members members-filtered stats get-coordinate stream stop /metrics /v1/events";

/** Returns a value in which each free text is `shown: PATH`. */
function sampleOf(schema: Schema, path: string): unknown {
  const { type, items, properties, additionalProperties } = schema;
  if (type === "string") return schema.enum === undefined ? `shown: ${path.slice(1)}` : "";
  if (items !== undefined) return [sampleOf(items, path)];
  if (additionalProperties) return { key: sampleOf(additionalProperties, path) };
  if (properties === undefined) return 0;
  return Object.fromEntries(
    Object.entries(properties).map(([key, field]) => [key, sampleOf(field, `${path}.${key}`)]),
  );
}

/** The schemas by command or path. A route that has the schema of a command is left out. */
async function guestReplies(): Promise<Map<string, Schema | undefined>> {
  const replies = new Map<string, Schema | undefined>();
  for (const [name, { role, result }] of Object.entries<CommandSpec>(RPC_COMMANDS)) {
    if (role === "guest") replies.set(name, await result?.());
  }
  for (const { path, command, schema } of ROUTES) {
    if (command === undefined || !replies.has(command)) continue;
    if (schema === undefined || schema !== replies.get(command)) replies.set(path, schema);
  }
  return replies;
}

Deno.test("every text field that a guest can read is on the list of harmless fields", async () => {
  const unlisted: string[] = [];
  const undescribed: string[] = [];
  for (const [name, schema] of await guestReplies()) {
    if (schema === undefined) {
      undescribed.push(name);
      continue;
    }
    const harmless = HARMLESS[name]?.split(/\s+/) ?? [];
    const shown = JSON.stringify(guestView(schema, sampleOf(schema, "")));
    for (const [, path] of shown.matchAll(/shown: ([\w.]*)/g)) {
      // `recordedRollout` has the same schema as `rollouts`.
      if (!harmless.includes(path!.replace(/^recordedRollout\./, "rollouts."))) {
        unlisted.push(`${name}: ${path}`);
      }
    }
  }
  deepEqual(unlisted, []);
  deepEqual(undescribed, WITHOUT_SCHEMA.split(" "));
});

Deno.test("guestView() hides output at any depth, and drops fields that the schema lacks", () => {
  const schema = mapOf(listOf(objectOf({ name: TEXT, line: OUTPUT, lines: OUTPUT_LINES, failure: FAILURE })));
  const quiet = { name: "a: b", line: "", lines: [], failure: "exit status 1" };
  const loud = { name: "b", line: "x", lines: ["x", "y"], failure: "exit status 3: x\ny: z", forgotten: "x" };
  deepEqual(guestView(schema, { web: [quiet, loud] }), {
    web: [quiet, { name: "b", line: HIDDEN, lines: [HIDDEN], failure: `exit status 3 ${HIDDEN}` }],
  });
});
