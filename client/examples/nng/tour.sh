#!/bin/bash
# Needs nngcat, protoc and FLYRPC_TOKEN. EDGE is the edge's --nng address, and EVENTS its --events-pub address.
: "${PROTO:=/usr/share/flylight/proto}" "${EDGE:=tcp://127.0.0.1:7405}" "${EVENTS:=ipc:///run/flynode/events}"
pb() { protoc -I "$PROTO" "--$1=fly.v1.$2" fly/v1/edge.proto fly/v1/nng.proto; }

# call METHOD FIELDS - calls a method of fly.v1.Edge and prints its reply
call() {
    body=$(pb encode "$1Request" <<<"$2" | od -An -v -to1 | tr -d '\n')
    pb encode NngRequest >request <<<"method: 'fly.v1.Edge/$1' token: '$FLYRPC_TOKEN' body: '${body// /\\}'"
    nngcat --req --dial "$EDGE" ${FLYRPC_CA:+--cacert "$FLYRPC_CA"} --file request --raw | pb decode NngReply >reply
    if grep -E '^(status|message|hint):' reply >&2; then return 1; fi
    # shellcheck disable=SC2059 # printf turns protoc's escapes back into bytes
    printf -- "$(sed -n 's/%/%%/g; s/^body: "\(.*\)"$/\1/p' reply)" | pb decode "$1Reply"
}

nngcat --sub --dial "$EVENTS" --subscribe vm_started.SIN --count 1 --recv-timeout 60 --raw >event &
size='region: "SIN" cores: 1 memory_bytes: 1000000000'
call Regions '' | grep city:
candidates=$(call Candidates "$size count: 3" | sed -n 's/^ *machine:/candidates:/p')
cursor=$(call Events '' | sed -n 's/^cursor:/since:/p')
sleep 1 # a SUB socket receives only what is published after it has connected

# A key is any unique text. A retry with the same key returns the same VM.
call Launch "$size $candidates key: 'tour-$(openssl rand -hex 8)'"
call Events "$cursor" # waits for the events after the cursor, on any host
wait                  # the file `event` now holds "vm_started.SIN " and a msgpack map
