#!/bin/bash
# Certificates are issued and renewed under load without a failed request, also after the death of the node that
# ordered them. Three hosts, and pebble as the authority. Root only.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/domains.sh"

domain=shop.example.org
. "$root/tests/e2e/lib/slowdown.sh"
measure_slowdown # a renewal has the last third of the lifetime
lifetime_s=$((${FLY_SLOW:-1} * 66 * (1 + slowdown / 5)))
declare -A loader

# start_load NAME URL
start_load() {
    nsenter --net="/run/netns/$(space "$laptop")" python3 "$root/tests/e2e/lib/domain_load.py" "$tmp/root.pem" \
        "$tmp/enough" "$2" "10.74.0.$first" "10.74.0.$second" >"$tmp/$1.json" 2>"$tmp/$1.log" </dev/null &
    loader[$1]=$!
    wait_for 60 "the load on $2" grep -qs started "$tmp/$1.log"
}

# end_load NAME - leaves its result in $out
end_load() {
    touch "$tmp/enough"
    wait "${loader[$1]}" || fail "the load ended with: $(cat "$tmp/$1.log")"
    cp "$tmp/$1.json" "$out"
    jq -c --arg name "$1" '{$name, requests, redirects, failures: (.failures | length),
        certificates: (.certificates | map_values(length))}' "$out"
    expect_json '.requests > 100 and .failures == []'
}

is_renewed() { domain_is "$domain" ".certificate.sha256 != \"$fingerprint\" and .pending_edges == []"; }
presents_latest() { domain_is "$domain" true && [ "$(presented "$1" "$domain")" = "$(json_get .certificate.sha256)" ]; }

step "three hosts; the app runs on the two that do not order"
domain_hosts_up 3 "$lifetime_s"
add_host 2
add_host 3
wait_for 60 "3 hosts" has_hosts 3
sign_in
expect_exit 0 fly members --json
orderer=$(json_get 'min_by(.id).name')
orderer=${orderer#host}
first=$((orderer % 3 + 1))
second=$((first % 3 + 1))
expect_exit 0 at 1 flyrpc cordon "host$orderer"
make_site shop
expect_exit 0 fly deploy "$tmp/shop" --count 2
resolve_to "$first"
for i in $first $second; do
    wait_for 30 "host $i to serve the app" shows "$i" http://shop.local/ "this is shop"
done

step "the first certificate, under load: port 443 opens, and another edge answers the challenge"
start_load name http://shop.local/
expect_exit 0 fly domains add shop "$domain" --no-https
start_load domain "http://$domain/"
expect_exit 0 fly domains add shop "$domain" --http --json
expect_json '.state == "active" and .url == "https://shop.example.org/" and (.edges | map(.https_port)) == [443, 443, 443]'
expect_text "$err" "host$orderer: "
fingerprint=$(json_get .certificate.sha256)
for i in 1 2 3; do
    expect_equal "$(presented "$i" "$domain")" "$fingerprint" "the certificate of host $i"
done

step "the node that ordered it dies during the next order, and another one repeats the order"
kill -STOP "${node_pid[pebble]}"
expect_exit 0 fly domains renew "$domain" --detach
wait_for 30 "the order" domain_is "$domain" ".order.node == \"host$orderer\""
power_off "$orderer"
kill -CONT "${node_pid[pebble]}"
wait_for "$lifetime_s" "the second certificate" is_renewed
fingerprint=$(json_get .certificate.sha256)

step "the certificate renews by itself while that node is dead"
resolve_to "$second"
wait_for "$lifetime_s" "the third certificate" is_renewed
expect_json '.state == "active" and .error == null'
fingerprint=$(json_get .certificate.sha256)

step "the node returns, and gets the latest certificate"
power_on "$orderer"
wait_for 60 "host $orderer to present it" presents_latest "$orderer"
wait_for 30 "host $orderer to serve the app" shows "$orderer" "https://$domain/" "this is shop"
no_order_files() { [ -z "$(ls "$tmp/home$orderer/state/acme" 2>/dev/null)" ]; }
wait_for 10 "the files of the interrupted order to go" no_order_files

step "no request failed"
end_load name
end_load domain
expect_json '.redirects == 4 and (.certificates | all(length >= 3 and index($last) != null))' --arg last "$fingerprint"
