// Uses the npm package node-serf, and prints what it gets. clients_test.ts describes the agents and checks the output.
const { once } = require("node:events");
const { argv } = require("node:process");
const { promisify } = require("node:util");
const serf = require("node-serf");

const [host, token, oldKey, newKey] = argv.slice(2);
const print = (what, ...values) => console.log(`${what}: ${values.sort().join(", ")}`);

async function main() {
  const client = await new Promise((resolve, reject) => {
    const opened = serf.connect({ host, port: 7373 }, (error) => error ? reject(error) : resolve(opened));
  });
  const call = (name, ...body) => promisify(client[name])(...body);
  print("wrong token", await call("auth", { AuthKey: "wrong" }).catch((error) => error.message));
  await call("auth", { AuthKey: token });
  await membersAndTags(call);
  await eventsAndQueries(client, call);
  await keys(call);
  client.end();
}

async function membersAndTags(call) {
  const statuses = ({ Members }) => Members.map(({ Name, Status }) => `${Name} ${Status}`);
  print("members", ...statuses(await call("members")));
  print("members with an empty body", ...statuses(await call("members", {})));
  print("members with role=db", ...statuses(await call("membersFiltered", { Tags: { role: "db" } })));
  await call("tags", { Tags: { zone: "1" }, DeleteTags: ["old"] });
  const { Members: [{ Tags }] } = await call("membersFiltered", { Name: "a" });
  print("tags", ...Object.entries(Tags).map((tag) => tag.join("=")));
  print("name", (await call("stats")).agent.name);
}

async function eventsAndQueries(client, call) {
  const stream = client.stream({ Type: "user:deploy,query:ping" });
  await once(stream, "listen");
  const [[event]] = await Promise.all([
    once(stream, "data"),
    call("event", { Name: "deploy", Payload: "v1", Coalesce: false }),
  ]);
  print("event", `${event.Name} ${event.Payload}`);
  print("query", ...await query(client, { Name: "load", FilterNodes: ["b"], RequestAck: true }));
  stream.once("data", ({ ID, Name }) => {
    print("received query", Name);
    call("respond", { ID, Payload: "pong" });
  });
  print("own response", ...await query(client, { Name: "ping", FilterNodes: ["a"] }));
  await promisify(stream.stop).call(stream);
}

async function query(client, request) {
  const results = [];
  const stream = client.query({ ...request, Timeout: 2e9 });
  stream.on("data", ({ Type, From, Payload }) => {
    if (From) results.push(`${Type} ${From} ${Payload ?? ""}`.trim());
  });
  await once(stream, "stop");
  return results;
}

async function keys(call) {
  await call("installKey", { Key: newKey });
  await call("useKey", { Key: newKey });
  await call("removeKey", { Key: oldKey });
  print("keys", ...Object.entries((await call("listKeys")).Keys).map((key) => key.join(" on ")));
}

main();
