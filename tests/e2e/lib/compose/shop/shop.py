"""A shop. It stores an order in PostgreSQL, in Redis and in a file, and its worker marks the order as shipped."""
import contextlib
import os
import pathlib
import signal
import sys
import time

import psycopg2
import redis

UPLOADS = pathlib.Path("/uploads")


def sql(statement, *values):
    password = pathlib.Path(os.environ["DATABASE_PASSWORD_FILE"]).read_text().strip()
    with contextlib.closing(psycopg2.connect(host="db", user="postgres", password=password)) as db, db:
        cursor = db.cursor()
        cursor.execute(statement, values)
        return cursor.rowcount


def store(order):
    sql("insert into orders values (%s) on conflict do nothing", order)
    with open(UPLOADS / order, "w", encoding="utf-8") as file:
        os.fsync(file.fileno())
    redis.Redis("redis").sadd("orders", order)
    return True


def has(order):
    shipped = sql("select from orders where id = %s and shipped", order) == 1
    return shipped and (UPLOADS / order).exists() and redis.Redis("redis").sismember("orders", order)


def app(request, respond):
    order = request["PATH_INFO"][1:]
    found = not order or (store if request["REQUEST_METHOD"] == "POST" else has)(order)
    respond("200 OK" if found else "404 Not Found", [("Content-Type", "text/plain")])
    motto = pathlib.Path("/etc/shop/motto.txt").read_text(encoding="utf-8").strip()
    return [f"{os.environ['GREETING']} {os.environ['RELEASE']} {motto}".encode()]


def work():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    print("the worker is ready", flush=True)
    while True:
        with contextlib.suppress(psycopg2.Error, redis.RedisError):
            orders = [order.decode() for order in redis.Redis("cache").smembers("orders")]
            sql("update orders set shipped = true where id = any(%s) and not shipped", orders)
        time.sleep(0.5)


if __name__ == "__main__":
    if sys.argv[1] == "migrate":
        sql("create table if not exists orders (id text primary key, shipped boolean default false)")
    else:
        work()
