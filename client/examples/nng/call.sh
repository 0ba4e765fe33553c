#!/bin/bash
# call METHOD REQUEST-TYPE FIELDS - prints the answer; PROTO: where fly/v1/*.proto are
call() {
    body=$(echo "$3" | protoc -I "$PROTO" --encode="fly.v1.$2" fly/v1/edge.proto | od -An -v -to1 | tr -d '\n')
    echo "method: \"fly.v1.$1\" token: \"$FLYRPC_TOKEN\" body: \"${body// /\\}\"" |
        protoc -I "$PROTO" --encode=fly.v1.NngRequest fly/v1/nng.proto >request
    nngcat --req --dial "$EDGE" --file request --raw | protoc -I "$PROTO" --decode=fly.v1.NngReply fly/v1/nng.proto
}
call Edge/Regions RegionsRequest ''
call Edge/Launch LaunchRequest "region: \"SIN\" cores: 1 memory_bytes: 1000000000 key: \"$KEY\""
