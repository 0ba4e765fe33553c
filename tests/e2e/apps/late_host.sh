#!/bin/bash
# A host that joins after a deploy copies the release from another host: a directory with a secret, and an image.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

needs umoci

host() {
    take_vm_ports
    start_member "$1" --host --host-cores 8 --vm-ports "$vm_ports"
}
has_two_hosts() { flyrpc machines --json 2>"$err" | jq -e 'map(select(.host != null)) | length == 2' >/dev/null; }
# runs_on_b APP - sets `vm`
runs_on_b() { vm=$(flyrpc list --name "$1" --json | jq -er '.[] | select(.node == "b" and .state == "started") | .id'); }

mkdir -p "$tmp/job/assets" "$tmp/rootfs/bin"
echo 'worker: sleep 1000' >"$tmp/job/Procfile"
head -c 3000000 /dev/urandom >"$tmp/job/assets/large"
for name in sh sleep; do
    cp -L "$(command -v "$name")" "$tmp/rootfs/bin/"
    ldd "$(command -v "$name")" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$tmp/rootfs"
done
expect_exit 0 umoci init --layout "$tmp/image"
expect_exit 0 umoci new --image "$tmp/image:v1"
expect_exit 0 umoci insert --image "$tmp/image:v1" "$tmp/rootfs" /

step "two apps are deployed on one host"
cluster_init a --region SIN
host a
use_edges regions,launch,run,read,destroy,exec a
KEY=hush-hush expect_exit 0 flyrpc deploy "$tmp/job" --memory 64MB --disk 20MB --secret KEY
expect_exit 0 flyrpc deploy "$tmp/image" --name box --memory 64MB --disk 20MB --worker -- /bin/sleep 1000
expect_exit 0 flyrpc deploy "$tmp/image" --name box --plan --region SIN,any
grep -q "^image  *$tmp/image" "$out" || fail "the OCI layout is not an image: $(cat "$out")"
expect_text "$out" "in region SIN, or else any region"
expected=$(sha256sum <"$tmp/job/assets/large")
rm -r "$tmp/job" "$tmp/image"

step "a new host gets a replica of each, without the user's files"
cluster_join b --region SIN
host b
wait_for 30 "two hosts" has_two_hosts
expect_exit 0 flyrpc scale job 2
wait_for 30 "a replica of job on b" runs_on_b job
expect_exit 0 flyrpc exec "$vm" -- sh -c 'printenv KEY && sha256sum </app/assets/large'
expect_text "$out" hush-hush
expect_text "$out" "$expected"
! grep -rq hush-hush "$tmp/b/log" "$tmp/b/state/workloads" || fail "the secret is stored in plain text"
expect_exit 0 flyrpc scale box 2
wait_for 30 "a replica of box on b" runs_on_b box
expect_exit 0 flyrpc exec "$vm" -- /bin/sh -c 'echo from the image'
expect_text "$out" "from the image"
expect_equal "$(grep -c ' release\.fetched ' "$tmp/b/log")" 2 "the releases that b fetched"
