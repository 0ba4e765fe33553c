#!/bin/bash
# The visit of visit.sh, to apps with a replica on each of two hosts. Visitors also seek in a large file, and download it
# during a restart and a deploy.
# Labels: slow no-asan cost=60
# shellcheck disable=SC2034,SC2317
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/visit/visit.sh"
. "$root/tests/unpacked.sh"
needs gunicorn
unpack_into "$tmp/debian" python3-{django,asgiref,sqlparse,tz}

expect_two_hosts() {
    expect_exit 0 flyrpc ps "$app" --json
    expect_json 'map(.machine) | unique | length == 2'
}

# downloads_survive COMMAND...
downloads_survive() {
    local i visitors=()
    for i in 1 2 3; do
        call_s=600 python3 "$pages/visitor.py" "$host_address" 443 "$tmp/tls.crt" "$app.example.org" \
            download /film.mp4 "$tmp/downloads$i" &
        visitors+=($!)
    done
    for i in 1 2 3; do wait_for 60 "download $i" test -e "$tmp/downloads$i"; done
    call_s=300 expect_exit 0 "$@"
    rm "$tmp"/downloads?
    for i in "${visitors[@]}"; do wait "$i" || fail "'$*' cut a download"; done
}

app_hosts_up 2
make_certificate
host_address=10.74.0.1 options=(--count 2 --stop-timeout 2m)
flyrpc() { fly "$@"; }
curl() { at "$laptop" curl "$@"; }
python3() { at "$laptop" python3 "$@"; }

enter site
printf '<p>%05000d</p>' 0 >index.html
printf '<p>%050000d</p>' 0 >long.html
truncate -s 48M film.mp4
publish news.txt /news.txt
expect_two_hosts
visitor revalidate /
visitor revalidate /long.html
visitor seek /film.mp4
downloads_survive flyrpc restart site
tag=$(browse /film.mp4 -I -o /dev/null -w '%header{etag}')
printf x 1<>film.mp4
downloads_survive flyrpc deploy
expect_equal "$(browse /film.mp4 -I -H "If-None-Match: $tag" -o /dev/null -w '%{http_code}')" 200 "the changed film's status"
visitor seek /film.mp4
rm film.mp4
return_with_cache
expect_exit 0 flyrpc apps destroy site --yes

publish_debians_django
expect_two_hosts
visit_program
