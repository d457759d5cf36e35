"""Creates a virtual IP, fences its node, watches the failover, moves the address back, and deletes it."""
# rhapsody_client is generated; see README.md.
# mypy: disable-error-code="import-not-found"

import argparse
import json
import os
import ssl
import sys
import time
import uuid
from typing import TypeVar

from rhapsody_client import AuthenticatedClient, models
from rhapsody_client.api.nodes import fence_node, get_node
from rhapsody_client.api.resources import (
    delete_resource,
    get_resource,
    move_resource,
    put_resource,
)

T = TypeVar("T")


def expect(kind: type[T], response: object) -> T:
    if not isinstance(response, kind):
        sys.exit(f"Error: {getattr(response, 'detail', response)}")
    return response


def running_on(client: AuthenticatedClient) -> list[str]:
    return expect(models.ResourceObject, get_resource.sync("vip", client=client)).status.running_on


def create(client: AuthenticatedClient, address: str) -> None:
    spec = models.ResourceSpec(
        agent="ocf:heartbeat:IPaddr2",
        parameters=models.Attributes.from_dict({"ip": address, "cidr_netmask": "24"}),
        meta=models.Attributes.from_dict({"resource-stickiness": "100"}),
    )
    expect(models.Outcome, put_resource.sync("vip", client=client, body=spec, wait=60))


def move(client: AuthenticatedClient, node: str) -> None:
    expect(models.Outcome, move_resource.sync("vip", client=client, body=models.MoveResourceBody(node=node)))
    print("vip runs on", *running_on(client))


def delete(client: AuthenticatedClient) -> None:
    expect(models.Outcome, delete_resource.sync("vip", client=client))
    print("vip is deleted")


def fence_and_watch(client: AuthenticatedClient, node: str) -> None:
    # The generator has no streaming calls. The stream is opened first, so that no event is missed.
    with client.get_httpx_client().stream("GET", "/v1/events", params={"kind": "failover,fence"}) as stream:
        stream.raise_for_status()
        # A retry with the same key would not fence the node again.
        key = str(uuid.uuid4())
        expect(models.Outcome, fence_node.sync(node, client=client, body=models.FenceNodeBody(), idempotency_key=key))
        for line in stream.iter_lines():
            if not line.startswith("data:"):
                continue
            event = models.ClusterEvent.from_dict(json.loads(line.removeprefix("data:")))
            print(f"{event.kind}: {event.text}")
            if isinstance(event.failover, models.Failover) and event.phase == "end":
                for phase in event.failover.phases:
                    print(f"  {phase.name}: {phase.duration_ms} ms")
                print("vip runs on", *running_on(client))
                return
    sys.exit("Error: the stream ended before the failover")


def wait_until_online(client: AuthenticatedClient, node: str) -> None:
    for _ in range(600):
        status = expect(models.NodeObject, get_node.sync(node, client=client)).status
        if status and status.online and not status.pending:
            return
        time.sleep(0.5)
    sys.exit(f"Error: {node} did not come back; is the cluster enabled there?")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", help="https://NODE:2224, of a node that is not fenced")
    parser.add_argument("certificate", help="that node's pcsd.crt")
    parser.add_argument("address", help="the virtual IP")
    parser.add_argument("node", help="the node to fence")
    args = parser.parse_args()
    tls = ssl.create_default_context(cafile=args.certificate)
    with AuthenticatedClient(args.url, token=os.environ["RHAPSODY_TOKEN"], verify_ssl=tls) as client:
        create(client, args.address)
        move(client, args.node)
        fence_and_watch(client, args.node)
        wait_until_online(client, args.node)
        move(client, args.node)
        delete(client)


if __name__ == "__main__":
    main()
