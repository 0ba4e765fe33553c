#!/bin/bash
# The first replica of a Redis service has its anonymous volume, and further replicas have temporary directories.
# Labels: slow
# shellcheck disable=SC2016,SC2154
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/servers.sh"
needs redis-cli

# has_directories SERVICE COUNT - each replica writes a file, and they see so many different directories
has_directories() {
    local id
    stack_runs shop || return
    for id in $(stack_ids shop "$1"); do fly exec "$id" -- sh -c ': >/data/$FLY_VM' </dev/null || return; done
    [ "$(for id in $(stack_ids shop "$1"); do fly exec "$id" -- sh -c 'echo /data/*' </dev/null; done | sort -u | wc -l)" = "$2" ]
}
expect_key() {
    expect_exit 0 fly scale shop cache=1
    expect_exit 0 fly exec shop/cache -- redis-cli get key
    expect_equal "$(cat "$out")" value "the key"
}

stack_hosts_up 1
image_begin redis
image_add /usr/bin/redis-cli
cp /usr/bin/redis-check-rdb "$tree/usr/bin/redis-server"
mkdir -p "$tree/data" "$tmp/shop"
image_push redis:7 --config.volume /data --config.workingdir /data --config.cmd redis-server
cat >"$tmp/shop/compose.yaml" <<'YAML'
services:
  cache: {image: "redis:7", command: redis-server --appendonly yes, scale: 2, volumes: [/store/deep]}
  hidden: {image: "redis:7", command: [sh, -c, "cd /data && exec redis-server"], scale: 2}
  other: {image: "redis:7", command: sleep 100000, init: true, scale: 2}
YAML

step "a first deploy separates the servers, also one that its command does not show"
stack_deploy "$tmp/shop"
expect_text "$err" "of cache has temporary directories"
wait_for 60 "the separate directories" has_directories hidden 2
has_directories cache 2 || fail "the servers share a directory"
has_directories other 1 || fail "an ordinary service does not share its volume"
for id in $(stack_ids shop cache); do # the image lacks this directory
    expect_exit 0 fly exec "$id" -- sh -c ': >/store/deep/file'
done

step "the volume's data survives scaling and a new release"
expect_exit 0 fly scale shop cache=1
expect_exit 0 fly exec shop/cache -- redis-cli set key value
expect_exit 0 fly scale shop cache=3
expect_text "$err" "of cache has temporary directories"
expect_exit 0 fly env set shop A=b
refuse_text "$err" "outside any volume"
has_directories cache 3 || fail "the new release's servers share a directory"
has_directories hidden 2 || fail "the new release has forgotten a server"
expect_key

step "the successor of the first replica gets the volume"
first=$(stack_ids shop cache)
expect_exit 0 fly scale shop cache=2
expect_exit 0 fly destroy "$first" --yes
wait_for 60 "the successor" has_directories cache 2
expect_key
