import uuid
from connect import auth, channel
from fly.v1 import common_pb2, edge_pb2, edge_pb2_grpc

edge = edge_pb2_grpc.EdgeStub(channel)
for region in edge.Regions(edge_pb2.RegionsRequest(), metadata=auth, timeout=30).regions:
    print(region.code, region.city, region.cores_free)

size = {"region": "SIN", "cores": 1, "memory_bytes": 10**9}
found = edge.Candidates(edge_pb2.CandidatesRequest(count=3, **size), metadata=auth, timeout=30)

batches = edge.Watch(edge_pb2.WatchRequest(types=[common_pb2.EVENT_VM_STARTED]), metadata=auth)
next(batches)  # the first batch confirms the subscription

key = str(uuid.uuid4()).encode()  # a retry with the same key returns the same VM
request = edge_pb2.LaunchRequest(key=key, candidates=[c.machine for c in found.candidates], **size)
vm = edge.Launch(request, metadata=auth, timeout=30).vm

event = next(event for batch in batches for event in batch.events if event.vm == vm.id)
print("started", event.vm, "on", event.machine)
batches.cancel()
