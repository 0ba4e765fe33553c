"""client.py COMMAND ARGUMENT... - what an admin does in MongoDB's shell. The driver waits for servers and elections."""
import sys

import pymongo

PATIENCE_MS = 150000


def member(service):
    client = pymongo.MongoClient(service, directConnection=True, serverSelectionTimeoutMS=PATIENCE_MS)
    client.admin.command("ping")
    return client


def replica_set(name, seeds):
    return pymongo.MongoClient(seeds.split(","), replicaSet=name, serverSelectionTimeoutMS=PATIENCE_MS)


def initiate(name, seeds):
    """rs.initiate() with a member for each service"""
    clients = [member(service) for service in seeds.split(",")]
    members = [{"_id": n, "host": service} for n, service in enumerate(seeds.split(","))]
    clients[0].admin.command("replSetInitiate", {"_id": name, "members": members})


def initiate_plainly(name, first, second):
    """rs.initiate() without arguments, and rs.add() of the second server's host name. Prints the members."""
    host = member(second).admin.command("serverStatus")["host"]
    member(first).admin.command("replSetInitiate", {})
    admin = replica_set(name, first).admin
    config = admin.command("replSetGetConfig")["config"]
    config["version"] += 1
    config["members"].append({"_id": 1, "host": host})
    admin.command("replSetReconfig", config)
    print(*(each["host"] for each in admin.command("replSetGetConfig")["config"]["members"]))


def write(name, seeds, copies, word):
    """Stores the word on so many members. Prints the primary and all words."""
    client = replica_set(name, seeds)
    concern = pymongo.WriteConcern(int(copies), wtimeout=PATIENCE_MS)
    words = client.test.get_collection("words", write_concern=concern)
    words.insert_one({"_id": word})
    print(client.primary[0], *sorted(words.distinct("_id")))


{"initiate": initiate, "initiate-plainly": initiate_plainly, "write": write}[sys.argv[1]](*sys.argv[2:])
