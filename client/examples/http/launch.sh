#!/bin/bash
set -eo pipefail
api() {
    curl -sS --fail-with-body ${FLYRPC_CA:+--cacert "$FLYRPC_CA"} -H "Authorization: Bearer $FLYRPC_TOKEN" \
        "${DASH:-http://127.0.0.1:7403}$1" "${@:2}"
}

api /v1/regions | jq -r '.regions[] | "\(.code) \(.city)"'
machines=$(api '/v1/candidates?region=SIN&cores=1&memory=1000000000&count=3' | jq '[.candidates[].machine]')

exec 3< <(api '/v1/events?type=vm_started' --no-buffer 2>/dev/null)
read -r _ <&3 # the first line confirms the subscription

# A retry with the same key returns the same VM.
vm=$(api /v1/vms -H "Idempotency-Key: $(openssl rand -base64 15)" \
    --json "{\"region\": \"SIN\", \"cores\": 1, \"memory\": 1000000000, \"candidates\": $machines}" | jq -r .vm.id)
grep -m 1 "$vm" <&3
