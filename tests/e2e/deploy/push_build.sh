#!/bin/bash
# A computer that has only git pushes Dockerfiles, which two small hosts build from a private registry. Builds that hang
# or grow fail with their cause, while the app answers on both hosts.
# Labels: long
# shellcheck disable=SC2034,SC2154,SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated unpacked "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/dash.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/git_server.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/official_images.sh"
needs git perl restic
scopes=regions,launch,run,read,destroy,exec
password=registry-secret-1 git_token=git-secret-1 dash_s=600 call_s=600
declare -A ports_of_vms

token_for() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope "${2:-$scopes}"; }
# The host offers 700 MB of memory.
start_host() {
    local total_mb
    total_mb=$(awk '/^MemTotal/ { print int($2 * 1.024 / 1000) }' /proc/meminfo)
    FLYNODE_VM_PORTS=${ports_of_vms[$1]} start_member "$1" --host --host-reserve "0/$((total_mb - 700))MB" "${@:2}"
}
start_a() { start_host a --http "${dash_url#http://}"; }
is_ready() {
    flyrpc machines --json 2>"$err" | jq -e 'map(select(.host.runtimes | length > 0)) | length == 2' >/dev/null &&
        flyrpc credentials list >/dev/null 2>&1 && dash POST /v1/apps/plan --json '{"source":"node:98"}' &&
        [ "$http" != 503 ]
}

laptop=(env -i "PATH=$tmp/laptop" "HOME=$tmp/laptop" GIT_TERMINAL_PROMPT=0 git)
remote() { echo "http://git:$FLYRPC_TOKEN@${dash_url#http://}/git/$1.git"; }
# push EXIT-CODE APP [OPTION...] - from the working directory
push() { expect_exit "$1" "${laptop[@]}" push "${@:3}" "$(remote "$2")" HEAD:main; }
# commit TEXT - commits the work tree with TEXT as its page
commit() {
    echo "$1" >page
    git add -A && git -c user.name=t -c user.email=t@example.com commit -qm "$1" || fail "no commit"
}
new_repository() { git init -q -b main "$tmp/$1" && cd "$tmp/$1" || fail "no repository"; }
# try_step SCRIPT - enters a new clone of the app, whose Dockerfile only runs the script
try_step() {
    cd "$tmp" && rm -rf trial && git clone -q shop trial && cd trial || fail "no clone"
    printf 'FROM %s\nRUN %s\n' "$base" "$1" >Dockerfile
    commit trial
}
# Prints the URLs of an app's replicas.
urls_of() {
    local id
    for id in $(flyrpc ps "$1" --json | jq -r '.[] | select(.state == "started").id'); do
        flyrpc status "$id" --json | jq -r .url
    done
}
# serves APP TEXT
serves() { [ "$(urls_of "$1" | xargs -r curl -s -m 60 | uniq)" = "$2" ]; }
expect_page() { wait_for 60 "$1 to serve $2" serves "$@"; }
source_is() { dash GET "/v1/apps/$1/source" && expect_json "$2"; }
builders() { grep -ls builds_for "$tmp"/[ab]/state/vms/*/vm.json | sed 's,/vm.json,,; s,.*/,,'; }
has_no_builder() { [ -z "$(builders)" ]; }
change_is() { dash GET "/v1/changes/$change" && jq -e "$1" "$out" >/dev/null; }
follows() { flyrpc follow status tracked --json 2>"$err" | jq -e ".follow | $1" >/dev/null; }
cache_is() {
    flyrpc images cache --json 2>"$err" | jq -e ".caches | max_by(.bytes).bytes | . != null and $1" >/dev/null
}

step "a public and a private registry, a private git server, and two hosts"
start_git_server
mirror_registries vfs
mount --bind "$HOME/.config/containers/registries.conf" /etc/containers/registries.conf # for the nodes' workers
shell_tree "$tmp/base" sleep perl sync
cp -r --parents -t "$tmp/base" /usr/lib/*-linux-gnu/perl-base
cat >"$tmp/base/serve" <<'END'
use IO::Socket::INET;
$SIG{TERM} = sub { exit };
$SIG{PIPE} = "IGNORE";
my $server = IO::Socket::INET->new(LocalPort => 8080, Listen => 16, ReuseAddr => 1) or die;
while (my $client = $server->accept) {
    while (<$client>) { last if /^\r$/ }
    open my $page, "<", "/app/page" or die;
    print $client "HTTP/1.0 200 OK\r\n\r\n", <$page>;
}
END
printf '#!/bin/sh\nexec perl /serve\n' | install /dev/stdin "$tmp/base/usr/bin/node"
push_tree "$tmp/base" library/node:98
private=10.9.0.1:5000
base=$private/acme/base:1
perl -e 'print "ada:", crypt($ARGV[0], q($2b$04$) . "a" x 21 . "e"), "\n"' "$password" >"$tmp/logins"
cat >"$tmp/private.yml" <<END
version: 0.1
storage: {filesystem: {rootdirectory: $tmp/private}}
http: {addr: "$private", tls: {certificate: $tmp/git.crt, key: $tmp/git.key}}
auth: {htpasswd: {realm: test, path: $tmp/logins}}
END
"$program" serve "$tmp/private.yml" >"$tmp/private.log" 2>&1 </dev/null &
python3 "$root/tests/e2e/lib/private_git.py" "$tmp/git" 10.9.0.1 8443 "$tmp/git.crt" "$tmp/git.key" "$git_token" \
    >"$tmp/requests" 2>&1 </dev/null &
repository=https://10.9.0.1:8443/acme/shop.git
wait_for 60 "the private registry" curl -s -o /dev/null "https://$private/v2/"
wait_for 60 "the git server" curl -s -o /dev/null "$repository"
expect_exit 0 skopeo copy -q --dest-creds "ada:$password" "oci:$tmp/base.oci:latest" "docker://$base"
mkdir "$tmp/laptop"
ln -s "$(command -v git)" "$tmp/laptop"
for name in a b; do
    mkdir "$tmp/$name"
    small_disk "$tmp/$name" 1400M || skip "nothing can be mounted here"
    take_vm_ports
    ports_of_vms[$name]=$vm_ports
done
free_port
dash_url=http://127.0.0.1:$port
cluster_init a --region SIN
start_a
cluster_join b --region SIN
start_host b
use_edges read a
FLYRPC_TOKEN=$(token_for ada)
wait_for 90 "the cluster" is_ready

step "a Dockerfile with two stages builds once the login is stored"
new_repository shop
cat >Dockerfile <<END
FROM $base AS first
ARG REVISION
COPY page /page
RUN cat /proc/sys/kernel/random/uuid >/stamp && echo "built \$(cat /page)" >/result
FROM $base
COPY --from=first /result /app/page
COPY --from=first /stamp /app/
EXPOSE 8080
CMD ["perl", "/serve"]
END
commit one
push 1 shop
expect_text "$err" "flyrpc credentials set $private"
dash PUT /v1/credentials --json "{\"target\":\"$private\",\"user\":\"ada\",\"secret\":\"$password\"}"
http_is 200
push 0 shop
expect_text "$err" "remote: building on the host"
refuse_text "$err" --build-arg
expect_text "$err" "remote: release 1 of shop is live"
expect_page shop "built one"
source_is shop '.kind == "other" and .origin == "a git push"'
dash POST "/v1/apps?wait=9m" --json "{\"name\":\"shop\",\"source_version\":\"$(json_get .version)\"}"
expect_text "$out" "keeps no files"

step "a Compose project with build; a redeploy takes the files of the live push"
new_repository stack
mkdir web
cat >compose.yaml <<END
services:
  web: {build: web, ports: ["8080"]}
  idle: {image: "$base", command: [perl, /serve]}
END
commit none
push 1 stack
expect_text "$err" "services.web.build: the context or its Dockerfile does not exist"
git archive -o "$tmp/stack.tar" HEAD
dash POST /v1/apps/plan --json "{\"name\":\"stack\",\"archive_size\":$(wc -c <"$tmp/stack.tar")}"
dash PUT "/v1/changes/$(json_get .change)/archive?wait=9m" -T "$tmp/stack.tar"
expect_json '.result.unsupported[0] | contains("Dockerfile does not exist")'
expect_exit 0 flyrpc deploy . --plan --json
expect_json '.missing[0] | contains("Dockerfile does not exist")'
printf 'FROM %s\nCOPY page /page\nRUN mkdir /app && cat /page >/app/page\nCMD ["perl", "/serve"]\n' "$base" \
    >web/Dockerfile
redeploys() {
    source_is stack '.kind == "files"'
    dash POST "/v1/apps?wait=9m" --json "{\"name\":\"stack\",\"source_version\":\"$(json_get .version)\"}"
    http_is 200
    expect_exit 0 flyrpc exec stack/web -- cat /app/page
    expect_equal "$(<"$out")" "$1" "the page after a redeploy"
}
for word in one two; do
    echo "$word" >web/page
    commit "$word"
    push 0 stack
done
redeploys two
git checkout -q HEAD~
push 1 stack
expect_text "$err" non-fast-forward
expect_exit 0 flyrpc rollback stack
redeploys one
expect_exit 0 flyrpc apps destroy stack --purge --yes

step "a host builds a generated Dockerfile"
new_repository generated
echo 98 >.nvmrc
echo 'web: node main.js' >Procfile
touch main.js
commit generated
push 0 generated
expect_text "$err" "FROM docker.io/library/node:98"
expect_page generated generated
expect_exit 0 flyrpc apps destroy generated --purge --yes

step "a host builds a followed private branch, and a push replaces that source"
expect_exit 0 bash -c 'flyrpc credentials set "$0" <<<"$1"' "${repository%/*}" "$git_token"
git clone -q --bare "$tmp/shop" "$tmp/git/acme/shop.git"
git clone -q "$tmp/git/acme/shop.git" "$tmp/tracked"
cd "$tmp/tracked" || fail "no clone"
dash POST "/v1/apps?wait=9m" \
    --json "{\"name\":\"tracked\",\"source\":\"$repository\",\"branch\":\"main\",\"follow\":true}"
http_is 200
commit followed
git push -q origin main
wait_for 180 "the commit" follows ".commit == \"$(git rev-parse HEAD)\" and .failure == null"
expect_page tracked "built followed"
source_is tracked '.kind == "git"'
version=$(json_get .version)
commit pushed
push 0 tracked
expect_text "$err" "whose next commit replaces this push"
source_is tracked '.kind == "other" and .repository == null'
dash POST "/v1/apps?wait=9m" --json "{\"name\":\"tracked\",\"source\":\"$repository\",\"source_version\":\"$version\"}"
expect_text "$out" "has changed since it was read"
expect_page tracked "built pushed"
expect_exit 0 flyrpc apps destroy tracked --purge --yes

step "a visitor begins to ask a replica on each host"
expect_exit 0 flyrpc scale shop 2
expect_exit 0 flyrpc ps shop --json
expect_json 'map(.machine) | unique | length == 2'
replicas=$(json_get 'map([.id, .restarts]) | sort | tostring')
mapfile -t urls < <(urls_of shop)
until [ -e "$tmp/enough" ]; do
    curl -sS -m 60 "${urls[@]}" 2>&1
    sleep 0.3
done >"$tmp/answers" &
visitor=$!

step "a hung build has neither credential, and can be cancelled"
wait_for 120 "the builders to go" has_no_builder
try_step 'echo "now" hanging && sleep 1000'
git push -q "$tmp/git/acme/shop.git" HEAD:hung
dash POST /v1/apps --json "{\"name\":\"shop\",\"source\":\"$repository\",\"branch\":\"hung\"}"
change=$(json_get .change)
wait_for 120 "the build's output" change_is 'any(.said[]?; contains("now hanging"))'
printf '%s\n' "$password" "$git_token" "$FLYRPC_TOKEN" "$(printf 'ada:%s' "$password" | base64)" \
    "$(printf 'git:%s' "$git_token" | base64)" "built followed" >"$tmp/patterns"
# A RUN step can leave its chroot, so the search covers the whole VM.
flyrpc exec "$(builders)" -- sh -c 'grep -rlsFf - /cache /data /etc /dev/shm /tmp /run /proc/[0-9]*/environ \
    /proc/[0-9]*/cmdline' <"$tmp/patterns" >"$out" 2>"$err"
expect_equal "$(sed 's,.*/,,' "$out" | sort -u | xargs)" "page result" "the files that the builder finds"
dash DELETE "/v1/changes/$change"
wait_for 120 "the deploy to end" change_is .ended
expect_json '.exit_code == 130'
wait_for 120 "the builder to go" has_no_builder

step "a hung build ends at its time limit"
expect_exit 64 flyrpc deploy . --name shop --builder host --build-timeout 12s
expect_text "$err" "time limit of 12 s"
wait_for 120 "the builder to go" has_no_builder

step "a hung build ends when the pusher disconnects, and the host trims a cache that is over half full"
fill='open F, ">/kept/file"; until (-s F > 330e6) { syswrite F, "x" x 1e6 or sleep 1 }'
try_step "--mount=type=cache,target=/kept perl -e '$fill' && sync /kept/file && echo \"now\" hanging && sleep 1000"
setsid "${laptop[@]}" push "$(remote shop)" main >"$tmp/push.log" 2>&1 &
pusher=$!
wait_for 120 "the build's output" grep -qs "remote: now hanging" "$tmp/push.log"
wait_for 60 "the cache to grow" cache_is '. > 330e6'
kill -- "-$pusher"
wait "$pusher"
wait_for 120 "the builder to go" has_no_builder
wait_for 120 "the cache to shrink" cache_is '. < 100e6'

step "a build that exhausts memory or processes fails with that cause"
try_step "perl -e 'push @all, q(x) x 10e6 while 1'"
push 1 shop
expect_text "$err" "the host ran out of memory"
refuse_text "$err" pulling
try_step "perl -e 'while (defined(\$child = fork)) { exit unless \$child } die'"
push 1 shop
expect_text "$err" "its limit of processes"

step "a build that fills its disk fails with that cause, and the host trims even a smaller cache"
try_step "--mount=type=cache,target=/kept perl -e '${fill/330/150}' && cat /dev/zero >/huge"
push 1 shop
expect_text "$err" "little is left of the disk space"
wait_for 120 "the builder to go" has_no_builder
wait_for 120 "the cache to shrink" cache_is '. < 100e6'

step "another user has neither the login nor the cached image"
FLYRPC_TOKEN=$(token_for bob) push 1 other
expect_text "$err" "flyrpc credentials set $private"

step "the app has answered all the time"
touch "$tmp/enough"
wait "$visitor"
expect_equal "$(sort -u "$tmp/answers")" "built one" "the answers"
expect_exit 0 flyrpc ps shop --json
expect_json "map([.id, .restarts]) | sort == $replicas"

step "a builder with a program of its own needs the scope exec, and reaches neither the host nor another cache"
expect_exit 0 flyrpc images cache --json
workload=$(pack 30d804e02b01 sleep 1000) # with ttl_s and builder
builder=$(jq -c --arg key "$(new_key)" --arg workload "$workload" \
    '{launch: {candidates: [.caches[0].machine], memory_bytes: 64000000, cores: 1, $key}, $workload}' "$out")
FLYRPC_TOKEN=$(token_for bob regions,launch,run,read) expect_exit 77 flyrpc rpc call fly.v1.Edge/Run "$builder"
expect_text "$err" exec
ada=$FLYRPC_TOKEN
FLYRPC_TOKEN=$(token_for bob)
edge Run "$builder"
vm=$(json_get .vm.id)
settles '.state == "VM_STATE_STARTED"'
# It can lift the read-only flags, but the host's files and its own limits belong to other users.
expect_exit 0 flyrpc exec "$vm" -- sh -c 'mount -n -t tmpfs new /data && echo mounts
    for path in $(cut -d" " -f5 /proc/self/mountinfo); do mount -n -o remount,bind,rw "$path"; done
    find /usr/bin /etc/ssl/certs /run/fly* /sys/fs/cgroup/* ! -type l -writable
    ls -d "$0"
    find /cache -name serve
    echo searched' "$tmp"
expect_equal "$(xargs <"$out")" "mounts searched" "what the builder can do"
expect_exit 0 flyrpc destroy "$vm"
FLYRPC_TOKEN=$ada

step "pushes continue after a rollback, a restart of both nodes, and a restore under another name"
cd "$tmp/shop" || fail "no repository"
commit two
push 0 shop
expect_exit 0 flyrpc rollback shop
expect_page shop "built one"
commit three
push 0 shop
stop_node b
stop_node a
start_a
start_host b
wait_for 90 "the cluster" is_ready
expect_page shop "built three"
commit four
push 0 shop
refuse_text "$err" pulling
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/backups" staple
ada=$FLYRPC_TOKEN
FLYRPC_TOKEN=$(token_for ada "$scopes,admin")
RESTIC_PASSWORD=staple expect_exit 0 flyrpc backup setup "$tmp/backups"
expect_exit 0 flyrpc backup now
expect_exit 0 flyrpc backup restore --app shop --as store
FLYRPC_TOKEN=$ada
expect_exit 0 flyrpc apps destroy shop --purge --yes
git checkout -q HEAD~
push 1 store
expect_text "$err" non-fast-forward
git checkout -q main
commit five
push 0 store
expect_page store "built five"
expect_exit 0 flyrpc apps destroy store --purge --yes
