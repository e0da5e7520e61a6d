"""Uses the package serfclient, and prints what it gets. clients_test.ts describes the agents and checks the output."""
import sys
import threading
import time

from serfclient import SerfClient

host, token = sys.argv[1:3]


def show(what, values):
    print(f"{what}: {b', '.join(sorted(values)).decode()}")


def statuses(reply):
    return [member[b"Name"] + b" " + member[b"Status"] for member in reply.body[b"Members"]]


def connect(rpc_auth=token):
    return SerfClient(host=host, rpc_auth=rpc_auth, timeout=60)


def send_events(client):
    """HashiCorp's agent confirms a stream just before it starts it, so a single event could be missed."""
    while True:
        client.event("deploy", "v1", coalesce=False)
        time.sleep(0.2)


show("wrong token", [connect(None).connection.auth("wrong").head[b"Error"]])

client = connect()
show("members", statuses(client.members()))
show("members with role=db", statuses(client.members(tags={"role": "db"})))
show("name", [client.stats().body[b"agent"][b"name"]])

# A stream occupies its connection.
stream = connect().stream("user:deploy").body
threading.Thread(target=send_events, args=[client], daemon=True).start()
event = next(stream).body
show("event", [event[b"Name"] + b" " + event[b"Payload"]])
