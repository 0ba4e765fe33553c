"""Ships orders. It holds a batch only in memory, so a worker that is killed loses that batch."""
import signal
import threading
import time

import psycopg2
import redis

from web import sql

stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
cache = redis.Redis("cache")
batch = []
while batch or not stopping.is_set():
    try:
        # A Redis that shuts down may run a command without answering it, so LPOP would lose orders.
        batch = batch or [order.decode() for order in cache.lrange("to-ship", 0, 99)]
        removal = cache.pipeline()
        for order in batch:
            removal.lrem("to-ship", 0, order)
        removal.execute()
        time.sleep(1)
        sql("insert into shipped select unnest(%s::text[]) on conflict do nothing", batch)
        batch = []
    except (psycopg2.Error, redis.RedisError) as error:
        print(error)
        time.sleep(0.5)
