"""app.py serve|work - a shop that syncs an upload, then inserts a row that names it, and then tells Redis."""
import contextlib
import http.server
import json
import os
import queue
import signal
import sys
import threading

import psycopg2
import redis

UPLOADS = "/uploads"
store, cache = (redis.Redis(host, socket_timeout=10) for host in ("redis", "cache"))
idle = queue.SimpleQueue()
stopping = threading.Event()


def sql(statement, *values):
    """A connection that fails is not used again, and one that has been idle gets a second try."""
    for fresh in (False, True):
        db = None
        with contextlib.suppress(queue.Empty):
            db = None if fresh else idle.get_nowait()
        db = db or psycopg2.connect(host="db", user="postgres", password="correct-horse", connect_timeout=10)
        try:
            with db, db.cursor() as cursor:
                cursor.execute(statement, values)
                rows = cursor.fetchall() if cursor.description else []
        except psycopg2.Error:
            db.close()
            if fresh:
                raise
        else:
            idle.put(db)
            return [row[0] for row in rows]


def upload(name):
    for path, flags in ((f"{UPLOADS}/{name}", os.O_WRONLY | os.O_CREAT), (UPLOADS, os.O_RDONLY)):
        descriptor = os.open(path, flags)
        os.fsync(descriptor)
        os.close(descriptor)


def take(order):
    upload(order)
    sql("insert into orders values (%s) on conflict do nothing", order)
    store.pipeline().sadd("orders", order).rpush("to-ship", order).execute()
    cache.set("latest", order)


def state():
    shipped = sql("select id from orders where shipped")
    rows = sql("select id from orders")
    named = rows + [f"{order}.label" for order in shipped]
    missing = sorted(set(named) - set(os.listdir(UPLOADS)))
    keys = [order.decode() for order in store.smembers("orders")]
    return {"rows": rows, "keys": keys, "missing": missing, "shipped": len(shipped)}


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, work):
        try:
            status, body = 200, json.dumps(work()).encode()
        except (OSError, psycopg2.Error, redis.RedisError) as error:
            status, body = 500, repr(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.answer(state if self.path == "/state" else dict)

    def do_POST(self):
        self.answer(lambda: take(self.path[1:]))

    def log_message(self, *_):
        pass


def serve():
    sql("create table if not exists orders (id text primary key, shipped boolean default false)")
    with http.server.ThreadingHTTPServer(("", 8000), Handler) as server:
        server.daemon_threads = False
        threading.Thread(target=server.serve_forever).start()
        stopping.wait()
        server.shutdown()


def work():
    while not stopping.wait(1):
        try:
            for order in store.lpop("to-ship", 100) or []:
                upload(f"{order.decode()}.label")
                sql("update orders set shipped = true where id = %s", order.decode())
        except (OSError, psycopg2.Error, redis.RedisError) as error:
            print(repr(error), flush=True)


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
{"serve": serve, "work": work}[sys.argv[1]]()
