"""Uses the package asyncserf, and prints what it gets. clients_test.ts describes the agents and checks the output.

This program sets no tags, because tags() waits for a body that no agent sends.
"""
import sys

import anyio
from asyncserf import serf_client
from asyncserf.exceptions import SerfError

host, token, old_key, new_key = sys.argv[1:]


def show(what, values):
    print(f"{what}: {', '.join(sorted(values))}")


def statuses(reply):
    return [f"{member[b'Name'].decode()} {member[b'Status'].decode()}" for member in reply.body[b"Members"]]


async def members(client):
    show("members", statuses(await client.members()))
    show("members with role=db", statuses(await client.members(tags={"role": "db"})))
    show("name", [(await client.stats()).body[b"agent"][b"name"].decode()])


async def query(client, what, name, **options):
    results = []
    async with client.query(name, timeout=2, **options) as stream:
        async for result in stream:
            if sender := getattr(result, "from"):
                results.append(f"{result.type} {sender} {(result.payload or b'').decode()}".strip())
    show(what, results)


async def events_and_queries(client):
    async with client.stream("user:deploy,query:ping") as stream:
        records = aiter(stream)
        await client.event("deploy", b"v1", coalesce=False)
        event = await anext(records)
        show("event", [f"{event.name} {event.payload.decode()}"])
        await query(client, "query", "load", nodes=["b"], request_ack=True)
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(lambda: query(client, "own response", "ping", nodes=["a"]))
            received = await anext(records)
            show("received query", [received.name])
            await received.respond(b"pong")


async def keys(client):
    await client.install_key(new_key)
    await client.use_key(new_key)
    await client.remove_key(old_key)
    listed = (await client.list_keys()).body[b"Keys"]
    show("keys", [f"{key.decode()} on {count}" for key, count in listed.items()])


async def main():
    try:
        async with serf_client(host=host, rpc_auth="wrong"):
            pass
    except SerfError as error:
        show("wrong token", [error.args[0].head[b"Error"].decode()])
    async with serf_client(host=host, rpc_auth=token) as client:
        await members(client)
        await events_and_queries(client)
        await keys(client)


anyio.run(main)
