/** The secrets in the output of `serf deployed` stay readable in a large cluster. */
import { deployedLines } from "../../../lib/cli/deploy/deployed_text.ts";
import { exampleSecrets } from "../../lab/dashboard/example_secrets.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";

function linesOf(secrets): string[] {
  const deployments = [{ name: "shop", runs: [], catchingUp: [], withoutRun: [], secrets }];
  return deployedLines({ deployments, rollouts: [], down: [], silent: [], older: [], cut: [] }).slice(2);
}

Deno.test("serf deployed: a thousand hosts with their own certificates take four rows", () => {
  deepEqual(linesOf(exampleSecrets(1_000)), [
    "  .env     web-3                               WAITING: no copy was sent there",
    "  .env     web-2                               MISSED the copy sent with -tag 'region=^(eu|uk)$' 5 min ago, by alice on lb-1",
    "  .env     web-1                               sent with -tag 'region=^(eu|uk)$' 5 min ago, by alice on lb-1",
    "  key.pem  web-1                               sent to web-1 60 min ago, by alice on lb-1",
    "  key.pem  web-2                               sent to web-2 2 h ago, by alice on lb-1",
    "  key.pem  web-3                               sent to web-3 3 h ago, by alice on lb-1",
    "  key.pem  web-4, web-5, web-6 and 994 others  997 other copies, sent between 42 days ago and 4 h ago",
    "Run 'serf doctor' to see how to update these hosts",
  ]);
});

Deno.test("serf deployed: with many secrets, a host that waits is never among the omitted rows", () => {
  const many = Array.from({ length: 100 }, (_, index) => ({ ...exampleSecrets(1)[0], file: `${index}.pem` }));
  const lines = linesOf([...many, { file: "z.pem", state: "waiting", members: ["web-9"] }]);
  equal(lines.length, 26);
  ok(lines[0].includes("WAITING"));
  equal(lines.at(-2), "  To see the others, use -format=json");
});

Deno.test("serf deployed: control characters in a sender's texts are escaped", () => {
  const sent = { to: "a\n\x1b[2J", by: "b\n", from: "c\r" };
  const lines = linesOf([{ file: ".env", state: "current", members: ["d\n|"], sent }]);
  deepEqual(lines, ["  .env  d\\n\\x7c  sent to a\\n\\x1b[2J, by b\\n on c\\r"]);
});
