"""Stores, changes and recalls through a client that openapi-python-client has made of docs/openapi.json.

usage: generated.py MNEME   with the package `mneme_client` on the path
"""
import sys

sys.dont_write_bytecode = True
from mneme_client import Client
from mneme_client.api.memories import get_memory, store_memory, update_memory
from mneme_client.api.node import get_status
from mneme_client.api.recall import recall
from mneme_client.models import MemoryChange, NewMemory, Tier
from nodes import ready_cluster

with ready_cluster(sys.argv[1], 1) as cluster:
    client = Client(base_url=cluster.urls[0], httpx_args={"trust_env": False})
    receipt = store_memory.sync(client=client, body=NewMemory("Deploy day", "We deploy on Mondays", tier=Tier.LONG))
    version = get_memory.sync_detailed(receipt.id, client=client).headers["etag"]
    update_memory.sync(receipt.id, client=client, body=MemoryChange(content="We deploy on Tuesdays"), if_match=version)
    found = recall.sync(client=client, context="when do we deploy", explain=True).memories
    assert [(memory.content, memory.tier) for memory in found] == [("We deploy on Tuesdays", Tier.LONG)], found
    assert get_status.sync(client=client).role == "leader"
print("a generated client stored, changed and recalled")
