#!/bin/bash
PROTO=${PROTO:-/usr/share/flylight/proto}
protoc -I "$PROTO" --python_out=. --grpc_out=. --plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin \
    "$PROTO"/fly/v1/*.proto
