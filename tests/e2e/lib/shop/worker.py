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
        batch = batch or [order.decode() for order in cache.lpop("to-ship", 100) or []]
        time.sleep(1)
        sql("insert into shipped select unnest(%s::text[]) on conflict do nothing", batch)
        batch = []
    except (psycopg2.Error, redis.RedisError) as error:
        print(error)
        time.sleep(0.5)
