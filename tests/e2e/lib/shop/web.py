"""A shop for gunicorn. It acknowledges an order once PostgreSQL and Redis both have it."""
import contextlib
import os
import time

import psycopg2
import redis


def sql(statement, *values):
    password = os.environ["POSTGRES_PASSWORD"]
    with contextlib.closing(psycopg2.connect(host="db", user="postgres", password=password)) as db, db:
        db.cursor().execute(statement, values)


def app(request, respond):
    if request["REQUEST_METHOD"] == "POST":
        order = request["wsgi.input"].read().decode()
        time.sleep(0.5)
        sql("insert into orders values (%s)", order)
        with redis.Redis("cache") as cache:
            cache.pipeline().sadd("orders", order).rpush("to-ship", order).execute()
    respond("200 OK", [("Content-Type", "text/plain")])
    with open("version", "rb") as version:
        return [version.read().strip(), b" ", os.environ.get("API_KEY", "none").encode()]


if __name__ == "__main__":
    sql("create table if not exists orders (id text primary key)")
    sql("create table if not exists shipped (id text primary key)")
