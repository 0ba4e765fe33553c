#!/bin/bash
# The threads of a gunicorn that Flylight chooses, and what the first deploy says about them.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
needs gunicorn

# serves_with THREADED CONFIGURATION [OPTION...]
serves_with() {
    printf '%b\n' "$2" >gunicorn.conf.py
    edition=$((${edition:-0} + 1))
    expect_exit 0 flyrpc deploy --memory 200MB --env "EDITION=$edition" "${@:3}"
    cp "$err" "$tmp/said"
    wait_for 60 "threads to be $1 with '$2'" comes_to notes.localhost "$edition $1"
}

cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/notes" && cd "$tmp/notes" || exit
# This stands in for the few names of Flask that a start needs.
cat >flask.py <<'PYTHON'
import os, types
def Flask(name):
    def serve(request, start):
        start("200 OK", [])
        return [f"{os.environ['EDITION']} {request['wsgi.multithread']}".encode()]
    return serve
cli = types.SimpleNamespace(get_load_dotenv=bool, ScriptInfo=lambda **_: cli, load_app=lambda: Flask(""))
PYTHON
printf 'from flask import Flask\napp = Flask(__name__)\n' >app.py

step "in place of Flask's own server, the advice of the first deploy works"
serves_with True ''
expect_text "$tmp/said" "gunicorn gets 32 threads: if the app is not thread-safe, put 'threads = 1' into gunicorn.conf.py"
serves_with False 'threads = 1'
serves_with False 'worker_class = "sync"  # one connection'
serves_with False 'worker_class = "ge" + "vent"'
serves_with True 'import missing_module'
serves_with False 'worker_class = "gthread"' --env "GUNICORN_CMD_ARGS=-k eventlet"
serves_with True 'threads = 2\nworker_class = "sync"' --env GUNICORN_CMD_ARGS=

step "an app that lists gunicorn chooses its worker class"
printf -- '--no-index\ngunicorn; python_version < "3"\n' >requirements.txt # so the host's gunicorn runs
serves_with True ''
refuse_text "$tmp/said" threads
serves_with False 'worker_class = "sy" + "nc"'
expect_exit 0 flyrpc deploy --plan --name other
refuse_text "$err" threads
serves_with True 'threads = 2\nworker_class = "sync"'
serves_with False 'worker_class = "gthread"' --env "GUNICORN_CMD_ARGS=-k sync"
stop_node one
