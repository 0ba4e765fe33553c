import json
import shutil
import sys
import tempfile
from connect import auth, channel
from fly.v1 import deploys_pb2 as pb, deploys_pb2_grpc

app, directory = sys.argv[1:]
with tempfile.TemporaryDirectory() as scratch:
    with open(shutil.make_archive(scratch + "/app", "gztar", directory), "rb") as file:
        archive = file.read()

deploys = deploys_pb2_grpc.DeploysStub(channel)
deploy = deploys.Start(pb.StartDeployRequest(app=app, archive_size=len(archive)), metadata=auth)
while deploy.state == pb.DEPLOY_STATE_UPLOADING:
    part = archive[deploy.received:deploy.received + 512 * 1024]
    deploy = deploys.Upload(pb.UploadDeployRequest(id=deploy.id, offset=deploy.received, data=part), metadata=auth)

line = 0
while deploy.state == pb.DEPLOY_STATE_RUNNING:
    deploy = deploys.Get(pb.GetDeployRequest(id=deploy.id, from_line=line, wait_ms=10000), metadata=auth)
    sys.stderr.writelines(text + "\n" for text in deploy.lines)
    line = deploy.next_line
if deploy.state != pb.DEPLOY_STATE_SUCCEEDED:
    sys.exit(deploy.error)
print(json.loads(deploy.result)["url"])
