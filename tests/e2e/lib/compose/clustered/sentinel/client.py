"""Counts on whichever server the sentinels name, with one client object for its whole life.

After each write it prints the server's service, the count, the number of replicas that have the write, and whether
every sentinel knows a working replica and both other sentinels. It exits if a write that a replica had is lost.
"""
import sys
import time

import redis

sentinels = redis.Sentinel([(f"sentinel{n}", 26379) for n in (1, 2, 3)], socket_timeout=5, decode_responses=True)
primary = sentinels.master_for("main", socket_timeout=5)


def can_fail_over(sentinel):
    return sentinel.sentinel_master("main")["num-other-sentinels"] == 2 and any(
        replica["flags"] == "slave" and replica["master-link-status"] == "ok"
        for replica in sentinel.sentinel_slaves("main"))


copied = 0
while True:
    try:
        steps = primary.pipeline(transaction=False).config_get("dbfilename").incr("count").wait(1, 1000)
        settings, count, copies = steps.execute()
        if count <= copied:
            sys.exit(f"the count fell from {copied} to {count}")
        copied = count if copies else copied
        watched = all(map(can_fail_over, sentinels.sentinels))
        print(settings["dbfilename"].removesuffix(".rdb"), count, copies, "watched" if watched else "unwatched")
    except redis.RedisError as error:
        print("error:", error)
    time.sleep(0.5)
