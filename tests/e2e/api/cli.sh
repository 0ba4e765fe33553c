#!/bin/bash
# The programs without a node: help, versions, usage errors, tokens, nobody to talk to.
# Labels: heavy cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

step "help is on stdout, and everywhere"
expect_exit 0 flyrpc --help=all
for word in regions launch list status destroy cancel watch members dash cluster token version; do
    expect_text "$out" "$word"
done
expect_exit 0 flyrpc --help
for word in deploy machines databases doctor login restart protect backup members regions candidates launch watch; do
    grep -qE "^  $word +[A-Z]" "$out" || fail "the short help has no summary of $word"
done
for word in reserve list ssh extend destroy usage; do
    grep -qE "^  $word +[A-Z]" <(sed -n '/^Sharing machines:/,/^Apps:/p' "$out") || fail "$word is not under sharing"
done
expect_equal "$(grep ':$' "$out" | xargs)" "The cluster: Sharing machines: Apps:" "the groups"
cp "$out" "$tmp/help"
expect_exit 64 flyrpc
cmp -s "$err" "$tmp/help" && [ ! -s "$out" ] || fail "flyrpc alone does not print its help on stderr"
helps() { # helps COMMAND... - it and all below it
    local word lines=30
    [ "$*" != flyrpc ] || lines=32
    [ "$*" != "flyrpc deploy" ] || lines=55 # the groups of its other options follow the first screen
    expect_exit 0 "$@" --help
    expect_text <(head -n 1 "$out") "Example: $*"
    [ "$(wc -l <"$out")" -le "$lines" ] && [ "$(wc -L <"$out")" -le 80 ] || fail "the help of $* fits no screen"
    if [ "$1" = flyrpc ] && ! grep -q '^Usage: .* COMMAND ' "$out"; then
        word=$(sed -n '1{s/^Example: //; s/ <.*//; s/$FLYRPC_TOKEN/x/; p}' "$out")
        (cd "$tmp" && FLYRPC_EDGE=127.0.0.1:$port eval "timeout -s KILL 0.3 $word") >"$out" 2>"$err" </dev/null
        ! grep -E 'unknown (option|command)|unexpected argument|needs a value' "$err" || fail "$word is no example"
        return
    fi
    expect_exit 0 "$@" --help=all
    for word in $(awk '/^  [a-z][a-z-]* +[A-Za-z]/ && $1 != "version" { print $1 }' "$out"); do
        helps "$@" "$word"
    done
}
free_port
helps flyrpc
helps flynode
expect_exit 0 flynode --help
expect_exit 0 flynode dev --help
for word in --state --machines --regions-file --rpc --http; do
    expect_text "$out" "$word"
done
expect_exit 0 flynode check --help
expect_text "$out" --state
for command in "flyrpc help launch" "flyrpc help token create" "flynode help dev"; do
    # shellcheck disable=SC2086
    expect_exit 0 $command
    expect_text "$out" "Usage: ${command/help /}"
done

step "versions"
expect_exit 0 flyrpc version
version=$(sed -n 's/^project(flylight VERSION \([0-9.]*\).*/\1/p' "$root/CMakeLists.txt")
expect_text "$out" "$version"
expect_exit 0 flyrpc --version
expect_text "$out" "$version"
expect_exit 0 flynode --version
expect_text "$out" "$version"

step "a wrong way to call exits 64, with words on stderr and nothing on stdout"
for command in "" "nonsense" "launch" "launch --region SIN" "status" "destroy" "cancel" \
    "regions --filter" "regions --sort nonsense" "regions --nonsense" \
    "launch --region SIN --memory 6 --cores 0" "launch --region SIN --memory -6 --cores 4" \
    "launch --region SIN --memory six --cores 4" "launch --region SIN --memory 6 --cores 1.5x" \
    "launch --region SIN --memory 6 --cores 4 --timeout 5" "watch --since nonsense" "slice nonsense" \
    "slice forget 0a1b2c" "slice forget nonsense --yes" "join-token create --roles king" \
    "slice move 0a1b2c" "slice move nonsense alpha" "join-token create --uses 0" "join-token revoke" "regions --ca /nowhere" \
    "regions --addr h:0"; do
    # shellcheck disable=SC2086
    expect_exit 64 flyrpc $command --addr tcp://127.0.0.1:1
    [ -s "$err" ] || fail "nothing on stderr"
    [ ! -s "$out" ] || fail "something on stdout"
done
while read -r typed meant; do
    expect_exit 64 flyrpc "$typed"
    expect_text "$err" "did you mean '$meant'?"
done <<'END'
lanuch launch
drian machines drain
create launch
rm destroy
nodes members
up deploy
certs domains
END
while IFS='|' read -r typed advice; do
    # shellcheck disable=SC2086
    expect_exit 64 flyrpc $typed
    expect_text "$err" "$advice"
done <<'END'
rm|'flyrpc apps destroy APP' destroys an app
down|'flyrpc stop' stops an app
apps shwo shop|did you mean 'show'?
volume delete data|did you mean 'remove'?
secrets import|did you mean 'set'?
-a shop logs|options go after the command
launch|use 'flyrpc deploy'
deploy . --image nginx|cannot be combined
secrets -a shop set|options go after the command
run -d nginx|'flyrpc deploy IMAGE'
deploy --replicas=2|did you mean '--count'?
destroy -a shop|'flyrpc apps destroy APP'
ps -addr x|did you mean '--addr'?
ps -a|option '-a' needs a value
ps -a shop blog|the app is already shop
run shop ls -l|give the program after --, as in -- ls
END
expect_exit 64 flynode nonsense
expect_exit 64 flynode dev --nonsense

step "no edge at the address exits 69"
free_port
expect_exit 69 flyrpc regions --addr "tcp://127.0.0.1:$port" --timeout 2s
[ ! -s "$out" ] || fail "something on stdout"
expect_text "$err" "flynode dev"
expect_text "$err" "no edge at tcp://127.0.0.1:$port: Connection refused"
expect_exit 69 flyrpc regions --addr "tcp://127.0.0.1:$port,127.0.0.1:1" --edge 127.0.0.1:2 --timeout 2s
FLYRPC_EDGE=127.0.0.1:1,127.0.0.1:2 expect_exit 69 flyrpc regions --timeout 2s
FLYRPC_EDGE=127.0.0.1:1 FLYRPC_ADDR=127.0.0.1:2 expect_exit 64 flyrpc regions --timeout 2s

step "off loopback nothing is said in the clear, and it says what to do"
expect_exit 64 flyrpc regions --addr 192.0.2.1 --timeout 2s
expect_text "$err" tls-ca.pem

step "a token needs a state folder with an issuer key"
mkdir "$tmp/empty"
run flyrpc token create --state "$tmp/empty" --scope launch --ttl 1h
[ "$code" -ne 0 ] || fail "a token from an empty folder"
[ ! -s "$out" ] || fail "something on stdout"
run flyrpc token inspect nonsense
[ "$code" -ne 0 ] || fail "nonsense was taken for a token"

step "an inventory with a bad row starts nothing, and says where"
printf 'this,is,no\ninventory,at,all\n' >"$tmp/bad.csv"
run flynode dev --state "$tmp/bad" --machines "$tmp/bad.csv" \
    --regions-file "$root/data/regions.csv" --rpc "tcp://127.0.0.1:$port"
[ "$code" -ne 0 ] || fail "it started"
expect_text "$err" bad.csv

step "nothing that is shown moves a terminal"
run flynode check --state "$tmp/"$'\e[31m\xc2\x9b1m'
expect_text "$err" "No such file"
! LC_ALL=C grep -q $'[\e\x9b]' "$err" || fail "an escape sequence is shown"
