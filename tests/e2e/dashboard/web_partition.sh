#!/bin/bash
# A browser on its own host uses the dashboard of another one over HTTPS. While a peer is cut off, and then the browser,
# the pages state only what they have observed, and they recover by themselves. With SHOTS, pictures go there.
# Labels: slow browser no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/hosts.sh"
needs curl openssl

# The cable keeps its carrier, so the browser learns of the partition only from the silence.
silence() { ip -n "$(space lan)" link set "p$1" nomaster; }
hear() { ip -n "$(space lan)" link set "p$1" master br0; }
admin() { expect_exit 0 at 1 flyrpc "$@"; }
has_machines() { at 1 flyrpc machines --json 2>/dev/null </dev/null | jq -e 'map(select(.state == "free")) | length == 3' >/dev/null; }

step "two peers, each with the machines of one region"
hosts_up 3
printf 'name,region,address,cores,memory_gb\nfra-1,FRA,10.0.1.1,4,8\n' >"$tmp/fra.csv"
printf 'name,region,address,cores,memory_gb\nsin-1,SIN,10.0.2.1,4,8\nsin-2,SIN,10.0.2.2,4,8\n' >"$tmp/sin.csv"
expect_exit 0 at 1 flynode init --region FRA --advertise 10.74.0.1 --json
join_token=$(json_get .join_token)
service 1 --machines "$tmp/fra.csv" --http 10.74.0.1:7403
wait_for "$ready_s" "host1 to serve" serves 1
expect_exit 0 at 2 flynode join --region SIN "$join_token"
service 2 --machines "$tmp/sin.csv"
wait_for 60 "the machines" has_machines
admin token create --sub ana --scope regions,launch,read,destroy,watch
DASH_TOKEN=$(cat "$out")
export DASH_TOKEN DASH_URL=https://10.74.0.1:7403

step "the certificate is the cluster's, and the browser trusts only its key"
expect_exit 0 at 3 curl -sSf -o /dev/null -w '%{certs}' --cacert "$tmp/home1/state/tls-ca.pem" "$DASH_URL/"
DASH_KEY=$(openssl x509 -pubkey -noout <"$out" | openssl pkey -pubin -outform der | openssl dgst -sha256 -binary | base64)
export DASH_KEY
direct partition 600 nsenter "--net=/run/netns/$(space 3)"
stop_node h2
stop_node h1
