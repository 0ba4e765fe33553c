# domains.sh - hosts in network namespaces, and a certificate authority beside the laptop. After lib.sh:
#
#   . "$root/tests/e2e/lib/domains.sh"
#   domain_hosts_up 3 3600           # room for 3 hosts, and certificates that last for an hour; host 1 runs
#   add_host 2
#   resolve_to 1                     # all names, for the authority
#
# The namespaces have no route out, so no setting can reach a public authority.
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/unpacked.sh"
needs lego
for name in lego pebble pebble-challtestsrv; do
    unpacked "$name" pebble
    ln -s "$program" "$tmp/tools/$name"
done

# in_background NAME COMMAND... - on the laptop, until the script ends
in_background() {
    mkdir -p "$tmp/$1"
    setsid nsenter --net="/run/netns/$(space "$laptop")" "${@:2}" </dev/null >>"$tmp/$1/log" 2>&1 &
    node_pid[$1]=$!
    node_port[$1]=0
    disown
}

fetch_root() {
    at "$laptop" curl -sf --cacert "$tmp/acme.pem" -o "$tmp/root.pem" "https://$authority:15000/roots/0"
}

start_authority() {
    authority=10.74.0.$laptop
    expect_exit 0 openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \
        -addext "subjectAltName=IP:$authority" -keyout "$tmp/acme.key" -out "$tmp/acme.pem"
    jq -n --arg at "$authority" --arg tmp "$tmp" --argjson seconds "$1" '{pebble: {listenAddress: ($at + ":14000"),
        managementListenAddress: ($at + ":15000"), certificate: ($tmp + "/acme.pem"), privateKey: ($tmp + "/acme.key"),
        httpPort: 80, tlsPort: 443, certificateValidityPeriod: $seconds}}' >"$tmp/pebble.json"
    in_background dns pebble-challtestsrv -defaultIPv4 10.74.0.1 -defaultIPv6 '' -dns01 "$authority:8053" \
        -management "$authority:8055" -http01 '' -https01 '' -tlsalpn01 ''
    in_background pebble env PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 PEBBLE_WFE_NONCEREJECT=0 \
        pebble -config "$tmp/pebble.json" -dnsserver "$authority:8053"
    wait_for 60 "the authority" fetch_root
    wait_for 60 "its name server" resolve_to 1
}

# tell_dns PATH JSON
tell_dns() { at "$laptop" curl -sf -d "$2" "http://$authority:8055/$1"; }
resolve_to() { tell_dns set-default-ipv4 "{\"ip\": \"10.74.0.$1\"}"; }

# configure I JSON - adds settings to the host's file
configure() {
    local file=$tmp/home$1/.config/flylight/flynode.json
    jq ". + $2" "$file" >"$file.new" && mv "$file.new" "$file"
}

# The laptop remembers the edges that exist when it signs in.
sign_in() {
    expect_exit 0 at 1 flyrpc invite ada
    expect_exit 0 fly login "$(cat "$out")"
}

domain_hosts_up() {
    local i
    laptop=$(($1 + 1))
    hosts_up "$laptop"
    trap app_hosts_end EXIT
    start_authority "$2"
    for ((i = 1; i <= $1; i++)); do
        configure "$i" "{\"acme-server\": \"https://$authority:14000/dir\", \"acme-ca\": \"$tmp/acme.pem\",
            \"acme-resolvers\": \"$authority:8053\", \"acme-dns-check\": \"off\"}"
    done
    expect_exit 0 at 1 flynode init --host --region SIN --advertise 10.74.0.1 --json
    join_token=$(json_get .join_token)
    start_host 1
    sign_in
    wait_for 60 "the first host" has_hosts 1
}

add_host() {
    expect_exit 0 at "$1" flynode join --host --region SIN "$join_token"
    start_host "$1"
}

# start_edge I - a node that runs no programs; does not wait
start_edge() {
    env -i PATH="$PATH" HOME="$tmp/home$1" ASAN_OPTIONS="$ASAN_OPTIONS" LSAN_OPTIONS="$LSAN_OPTIONS" \
        setsid nsenter --net="/run/netns/$(space "$1")" flynode run </dev/null >>"$tmp/h$1/log" 2>&1 &
    node_pid[h$1]=$!
    node_port[h$1]=7401
    disown
}

# visit I URL [ARGUMENTS of curl] - from the laptop, at host I, trusting only $trusted; prints the status
trusted=$tmp/root.pem
visit() {
    at "$laptop" curl -sS -m 20 --cacert "$trusted" --connect-to "::10.74.0.$1:" -o "$out" -D "$tmp/headers" \
        -w '%{http_code}' "${@:2}" 2>"$err"
}
# shows I URL TEXT
shows() { [ "$(visit "$1" "$2")" = 200 ] && grep -qF "$3" "$out"; }

# presented I NAME - the SHA-256 fingerprint of the certificate that host I presents
presented() {
    at "$laptop" openssl s_client -connect "10.74.0.$1:443" -servername "$2" </dev/null 2>/dev/null |
        openssl x509 -outform der 2>/dev/null | sha256sum | head -c 64
}

# domain_is NAME FILTER - leaves the domain's JSON in $out
domain_is() { fly domains show "$1" --json >"$out" 2>"$err" && jq -e "$2" "$out" >/dev/null; }

# make_site NAME - a directory whose page says NAME
make_site() {
    mkdir -p "$tmp/$1"
    echo "this is $1" >"$tmp/$1/index.html"
}
