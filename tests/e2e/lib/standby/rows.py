"""rows.py DATABASE DIR - inserts numbered rows until DIR/enough exists, and reconnects after errors.

Each acknowledged row becomes a line "ID MILLISECONDS" in DIR/rows.
"""
import os
import sys
import time

import psycopg2

database, directory = sys.argv[1:]
row = int(time.time() * 1000) * 1000
connection = None
with open(f"{directory}/rows", "a", buffering=1) as acknowledged:
    while not os.path.exists(f"{directory}/enough"):
        row += 1
        try:
            if connection is None:
                connection = psycopg2.connect(database)
                connection.autocommit = True
            connection.cursor().execute("insert into rows values (%s)", (row,))
            print(row, int(time.time() * 1000), file=acknowledged)
        except psycopg2.Error:
            connection = None
        time.sleep(0.02)
