#!/bin/bash
# Stable and published ports, private apps, and a proxy that passes on streams and HTTP/2, on one loopback node.
# Labels: cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
needs /usr/bin/node

client() { python3 "$root/tests/e2e/lib/ports_client.py" "$@"; }
deploy() { flyrpc deploy "$tmp/app" --disk 20MB --port 8080 --json "$@"; }
is_closed() { ! (exec 3<>"/dev/tcp/$1/$2") 2>/dev/null; }
get() { curl -sSf -m 60 -H "Host: shop.localhost" "${@:2}" "http://$at/$1"; }

mkdir "$tmp/app"
cp "$root/tests/e2e/lib/ports_app.js" "$tmp/app/server.js"
start_node one --host --region SIN --names "$at" --host-cores 16
use one regions,launch,run,exec,read,destroy,watch
free_port
first=$port
free_port
second=$port

step "an app has a stable port and its published ports"
expect_exit 0 deploy --name shop --env TEXT=v1 --publish "$first:7000" --publish "$first:7000/udp"
expect_equal "$(json_get .url)" "http://shop.localhost:$names/"
expect_json '.published | map([.target, .protocol]) == [[7000, "tcp"], [7000, "udp"]]'
stable=$(json_get .port_url)
stable_port=$(json_get .port)
expect_exit 0 curl -sSf "$stable"
expect_text "$out" v1
for protocol in tcp udp; do
    expect_exit 0 client "$protocol" 127.0.0.1 "$first"
    expect_text "$out" "10.0.3.2 v1"
done
expect_equal "$(ss -Hltun "( sport = :$first or sport = :$stable_port )" | awk '$5 !~ /^127\./')" "" "other addresses"

step "a stream is not held back, and other responses are compressed"
expect_exit 0 client stream 127.0.0.1 "$names" shop.localhost
expect_equal "$(cat "$out")" $'first line\nlast line'
expect_exit 0 get large -H "Accept-Encoding: gzip"
expect_equal "$(gunzip <"$out" | wc -c)" 50000
expect_exit 0 get echo -H "Accept-Encoding: gzip" -d streamed -D "$tmp/headers"
expect_equal "$(cat "$out")" streamed
refuse_text "$tmp/headers" content-encoding
expect_exit 0 get headers --compressed -H "X-Forwarded-For: 10.0.2.1"
expect_json '.["x-forwarded-for"] == "127.0.0.1" and .["x-flylight-pool"] == null'

step "a local name is not served to the public client of another proxy"
for header in "X-Forwarded-For: 192.0.2.1, 10.0.2.1" "X-Forwarded-For: 10.0.2.1, 2001:db8::1" "X-Real-IP: 192.0.2.1"; do
    expect_exit 0 curl -s -m 20 --compressed -o /dev/null -w '%{http_code}' -H "Host: Shop.localhost." -H "$header" \
        "http://127.0.0.1:$names/headers"
    expect_equal "$(cat "$out")" 404 "the status with $header"
done

step "an HTTP/2 client is not told to repeat a POST that the program received"
for encoding in identity gzip; do
    expect_exit 0 get echo --http2-prior-knowledge -H "Accept-Encoding: $encoding" -d order=1
    expect_equal "$(cat "$out")" order=1
    expect_exit 22 get drop --http2-prior-knowledge -H "Accept-Encoding: $encoding" -d order=1
    expect_text "$err" 502
done
expect_exit 0 get dropped
expect_equal "$(cat "$out")" 2 "requests that the program received"

step "a conflict is refused and changes nothing"
expect_exit 64 deploy --name other --publish "$second:7000" --publish "$first:1/udp"
expect_text "$out" "port $first/udp: it is published by the app shop"
expect_exit 64 deploy --name other --publish "$stable_port:7000"
expect_text "$out" "stable port of the app shop"
expect_exit 64 deploy --name shop --publish "$names:7000"
expect_text "$out" "Flylight on node"
for reserved in 443 7443; do
    expect_exit 64 deploy --name other --publish "$reserved:7000"
    expect_text "$out" "reserves it for domains"
done
expect_exit 64 deploy --name other --publish 0:80
expect_exit 64 deploy --name other --publish "$second" --private
expect_exit 0 flyrpc apps --json
expect_json 'map([.name, .revision]) == [["shop", 1]]'
is_closed 127.0.0.1 "$second" || fail "a refused deploy opened a port"

step "the ports survive a deploy, which also changes to HTTP/2"
expect_exit 0 deploy --name shop --env TEXT=v2 --env H2=1 --http2 --publish "$second:7000"
expect_equal "$(json_get .port_url)" "$stable"
expect_exit 0 curl -sSf --http2-prior-knowledge "$stable"
expect_text "$out" v2
for version in --http1.1 --http2-prior-knowledge; do
    expect_exit 0 get "" "$version"
    expect_text "$out" v2
done
for way in "tcp $first" "udp $first" "tcp $second"; do
    expect_exit 0 client "${way% *}" 127.0.0.1 "${way#* }"
    expect_text "$out" v2
done

step "--unpublish removes one port"
expect_exit 0 deploy --name shop --env TEXT=v3 --unset http2 --unpublish "$first"
expect_json '.published | length == 2'
wait_for 30 "the port to close" is_closed 127.0.0.1 "$first"

step "a rollback leaves a removed port closed, and so does the next deploy"
expect_exit 0 flyrpc rollback shop --json
expect_json '.published | length == 2'
expect_text "$err" "port $first/tcp stays closed"
expect_text "$err" "flyrpc apps set shop --publish $first:7000"
expect_exit 0 client tcp 127.0.0.1 "$second"
expect_text "$out" v2
is_closed 127.0.0.1 "$first" || fail "the rollback opened the port"
expect_exit 0 deploy --name shop --env TEXT=v3 --unset http2
expect_json '.published | length == 2'

step "a rollback brings back a port that has moved"
expect_exit 0 flyrpc apps set shop --unpublish "$second" --publish "$first:7000"
expect_exit 0 flyrpc rollback shop --json
expect_json '[.published[] | select(.protocol == "tcp") | .port] == [$port]' --argjson port "$second"
expect_text "$err" "port $second/tcp opens again to everyone"
expect_text "$err" "flyrpc apps set shop --unpublish $second"

step "a private app has no name and no port, but links reach it"
expect_exit 0 deploy --name shop --env TEXT=v4 --private
expect_json '.private and .url == null and .port == null and .published == []'
wait_for 30 "the name to go" answers shop.localhost 404
wait_for 30 "the stable port to close" is_closed 127.0.0.2 "$stable_port"
wait_for 30 "the published port to close" is_closed 127.0.0.1 "$second"
expect_exit 0 flyrpc status shop --json
expect_json '.url == null and (.port // 0) == 0'
expect_exit 0 flyrpc launch --region SIN --name user --memory 100MB --cores 1 --link shop:8080 --wait --json \
    --private --port 8080 -- python3 -m http.server 8080
expect_json '.health == "healthy" and .url == null'
expect_exit 0 flyrpc exec user -- curl -sSf http://shop:8080/
expect_text "$out" v4

step "a rollback keeps the app private, and so does the next deploy"
expect_exit 0 flyrpc rollback shop --json
expect_json '.private and .url == null and .port == null and .published == [] and all(.audiences[]; .kind == "link")'
expect_text "$err" "stays private"
expect_exit 0 flyrpc exec user -- curl -sSf http://shop:8080/
expect_text "$out" v3
expect_exit 0 deploy --name shop --plan
expect_json .private

step "--unset private brings the same stable port back"
expect_exit 0 deploy --name shop --env TEXT=v3 --unset private --publish "$second:7000"
expect_equal "$(json_get .port_url)" "$stable"
expect_exit 0 client tcp 127.0.0.1 "$second"
expect_text "$out" v3

step "a port of the app's file returns only if the rollback undoes the deploy that dropped it"
printf '[[services]]\ninternal_port = 7000\nprotocol = "tcp"\n[[services.ports]]\nport = %s\n' "$first" \
    >"$tmp/app/flylight.toml"
expect_exit 0 deploy --name shop
rm "$tmp/app/flylight.toml"
expect_exit 0 deploy --name shop
expect_exit 0 flyrpc rollback shop --json
expect_json '.published | length == 2'
expect_text "$err" "port $first/tcp opens again"
expect_exit 0 flyrpc apps set shop --unpublish "$first"
expect_exit 0 flyrpc rollback shop --json
expect_json '.published | length == 1'
expect_text "$err" "port $first/tcp stays closed"

step "of concurrent deploys with one port, one succeeds"
pids=()
for name in a b c; do
    deploy --name "$name" --publish "$first:7000" >"$tmp/$name.json" 2>&1 </dev/null &
    pids+=($!)
done
wait "${pids[@]}"
expect_equal "$(grep -l "cannot publish port" "$tmp"/[abc].json | wc -l)" 2 "refused deploys"
stop_node one
