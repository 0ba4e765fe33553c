#!/bin/bash
# A visitor uses a static site and Debian's Django over HTTPS. visit_frameworks.sh visits the other kinds of app.
# Labels: slow cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/visit/visit.sh"
. "$root/tests/unpacked.sh"
needs gunicorn
unpack_into "$tmp/debian" python3-{django,asgiref,sqlparse,tz,whitenoise}

header() { browse "$2" -o /dev/null -w "%header{$1}" "${@:3}"; }
expect_status() { expect_equal "$(browse "${@:2}" -o /dev/null -w '%{http_code}')" "$1" "the status of ${*:2}"; }

start_visited_host
enter site
printf '<p>%05000d</p>' 0 | tee index.html >200.html
head -c 100000 /dev/urandom >photo.jpg
truncate -s 5M film.mp4
touch a.{vtt,atom,ics,wav,m3u8}
publish news.txt /news.txt
visitor send_cookies / 30
for pair in vtt:text/vtt atom:application/atom+xml ics:text/calendar wav:audio/wav m3u8:application/vnd.apple.mpegurl; do
    expect_equal "$(header content-type "/a.${pair%:*}" | cut -d';' -f1)" "${pair#*:}"
done
for path in / /route /photo.jpg /film.mp4; do
    tag=$(header etag $path)
    expect_equal "$(header cache-control $path)" no-cache
    expect_status 304 $path -H "If-None-Match: \"other\", $(header etag $path --compressed)"
    expect_equal "$(header content-length $path -H "If-None-Match: $tag")" "" "the length in a 304"
    expect_status 200 $path -H "If-Match: $tag"
    expect_status 412 $path -H "If-Match: W/$tag"
    expect_status 206 $path -r 5-9 -H "If-Range: $tag"
    expect_status 200 $path -r 5-9 -H 'If-Range: "other"'
done
photo=$(header etag /photo.jpg) film=$(header etag /film.mp4)
printf x 1<>film.mp4
deploys
expect_status 304 /photo.jpg -H "If-None-Match: $photo"
expect_status 200 /film.mp4 -H "If-None-Match: $film"
return_with_cache

enter dual-stack
publish_gunicorn '[::]'
trusts_only_proxy

publish_debians_django
visit_program
trusts_only_proxy
return_with_cache

step "with a Procfile, static files that need the secret, and the user's own list of proxies"
add_whitenoise
echo 'web: gunicorn library.wsgi' >Procfile
deploys --env "FORWARDED_ALLOW_IPS=$client_address"
wait_for 60 "the styles" has_hashed_styles
expect_equal "$(browse /scheme) $(forged_scheme)" "http https"

step "a release without its static files does not go live"
echo 'p { background: url("missing.png") }' >assets/broken.css
expect_exit 1 flyrpc deploy
expect_text "$err" "every page with a static file would fail"
expect_exit 0 has_hashed_styles
stop_node one
