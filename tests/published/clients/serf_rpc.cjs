// Uses the npm package serf-rpc, and prints what it gets. clients_test.ts describes the agents and checks the output.
//
// The package keeps only the last record of each read, so queries fail with HashiCorp's agent too.
const { once } = require("node:events");
const { argv, exit } = require("node:process");
const { promisify } = require("node:util");
const Serf = require("serf-rpc");

const [host, token, oldKey, newKey] = argv.slice(2);
const print = (what, ...values) => console.log(`${what}: ${values.sort().join(", ")}`);
const serf = new Serf();

function call(name, ...body) {
  return new Promise((resolve, reject) => {
    serf[name](...body, (failed, reply) => failed ? reject(new Error(reply.Error)) : resolve(reply));
  });
}

async function main() {
  await promisify(serf.connect)({ rpc_host: host, rpc_port: 7373 });
  print("wrong token", await call("auth", { AuthKey: "wrong" }).catch((error) => error.message));
  await call("auth", { AuthKey: token });
  await membersAndTags();
  await events();
  await keys();
  exit(); // The package cannot close its connection.
}

async function membersAndTags() {
  const statuses = ({ Members }) => Members.map(({ Name, Status }) => `${Name} ${Status}`);
  print("members", ...statuses(await call("members")));
  print("members with an empty body", ...statuses(await call("members", {})));
  print("members with role=db", ...statuses(await call("members-filtered", { Tags: { role: "db" } })));
  await call("tags", { Tags: { zone: "1" }, DeleteTags: ["old"] });
  const { Members: [{ Tags }] } = await call("members-filtered", { Name: "a" });
  print("tags", ...Object.entries(Tags).map((tag) => tag.join("=")));
  print("name", (await call("stats")).agent.name);
}

async function events() {
  const { Seq } = await call("stream", { Type: "user:deploy" });
  const [[event]] = await Promise.all([
    once(serf.events, String(Seq)),
    call("event", { Name: "deploy", Payload: "v1", Coalesce: false }),
  ]);
  print("event", `${event.Name} ${event.Payload}`);
  await call("stop", { Stop: Seq });
}

async function keys() {
  await call("install-key", { Key: newKey });
  await call("use-key", { Key: newKey });
  await call("remove-key", { Key: oldKey });
  print("keys", ...Object.entries((await call("list-keys")).Keys).map((key) => key.join(" on ")));
}

main();
