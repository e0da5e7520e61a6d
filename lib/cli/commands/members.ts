/** Implements `serf members`, which lists the cluster members known to the agent. */
import { ipText, joinHostPort } from "../../base/address.ts";
import { compareBytewise } from "../../base/go_text.ts";
import type { RpcMember } from "../../rpc/messages.ts";
import { defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { goJson, type JsonValue } from "../go_json.ts";
import { columnize, nameCell, readFormat } from "../output.ts";
import { FORMAT_FLAG, RPC_FLAGS, withPipelinedClient } from "../rpc_options.ts";
import { parseTags } from "../tag_flags.ts";
import { checkTagFilters } from "../value_checks.ts";

/** Prints the agent's list of members, sorted by name. */
export default defineCommand({
  name: "members",
  args: "[options]",
  ignoresArguments: true,
  about: ["Lists the cluster members that the agent knows about."],
  flags: [
    flag("detailed", "bool", "", "Also show protocol versions. JSON output always includes them."),
    FORMAT_FLAG,
    flag(
      "name",
      "text",
      "=<regexp>",
      "List only members whose name matches this regular expression. The command adds '^' before the " +
        "expression and '$' after it, so put alternatives in parentheses, as in '(web1|web2)'.",
    ),
    flag(
      "role",
      "text",
      "=<regexp>",
      "List only members whose role matches this regular expression. Deprecated: use '-tag role=<regexp>'.",
    ),
    flag(
      "status",
      "text",
      "=<regexp>",
      "List only members whose status matches this regular expression, which is anchored as for '-name'. " +
        "The possible statuses are alive, leaving, left and failed.",
    ),
    {
      ...flag(
        "tag",
        "list",
        " <key>=<regexp>",
        "List only members whose tag value matches this regular expression, which is anchored as for " +
          "'-name'. May be repeated, in which case all the tags must match.",
      ),
      check: checkTagFilters,
    },
    ...RPC_FLAGS,
  ],
}, (context) => {
  const { flags, platform: { ui } } = context;
  const filters = [...flags.list("tag") ?? []];
  const role = flags.text("role") ?? "";
  if (role !== "") {
    ui.out("Deprecation warning: 'Role' has been replaced with 'Tags'\n");
    filters.push(`role=${role}`);
  }
  const tags = parseTags(filters);
  return withPipelinedClient(context, async (client) => {
    const filter = { tags, status: flags.text("status") ?? "", name: flags.text("name") ?? "" };
    const listed = await orFail("Error retrieving members", client.membersFiltered(filter));
    const found = listed.toSorted((a, b) => compareBytewise(a.name, b.name));
    const format = readFormat(flags);
    ui.out(
      (format === "json" ? membersJson(found) : membersText(found, flags.bool("detailed") ?? false)) + "\n",
    );
  });
});

function membersText(members: readonly RpcMember[], detailed: boolean): string {
  return columnize(members.map((member) => {
    // This code runs unoptimized, where an iterator would cost more than the rest of the row.
    const tags: string[] = [];
    member.tags.forEach((value, key) => tags.push(`${key}=${value}`));
    const row = `${nameCell(member.name)}|${addressText(member)}|${member.status}|${tags.join(",")}`;
    if (!detailed) return row;
    const { delegateCur, delegateMin, delegateMax } = member;
    return `${row}|Protocol Version: ${delegateCur}|Available Protocol Range: [${delegateMin}, ${delegateMax}]`;
  }));
}

function membersJson(members: readonly RpcMember[]): string {
  const list = members.map((member): JsonValue => ({
    name: member.name,
    addr: addressText(member),
    port: member.port,
    tags: member.tags,
    status: member.status,
    protocol: { max: member.delegateMax, min: member.delegateMin, version: member.delegateCur },
  }));
  return goJson({ members: list.length === 0 ? null : list });
}

/** Formats `ip:port`, or only `:port` if the agent has no address for the member. */
function addressText(member: RpcMember): string {
  return joinHostPort(member.addr.length === 0 ? "" : ipText(member.addr), member.port);
}
