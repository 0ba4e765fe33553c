#!/bin/bash
# A list of 1,000 reservations is complete, although their texts exceed a frame.
# Labels: slow cost=5
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/dash.sh"

letters() { printf "%0$2d" 0 | tr 0 "$1"; }
labels="a=$(letters a 55) b=$(letters b 55) c=$(letters c 55) d=$(letters d 55)"
name=$(letters m 56)
address=$(letters h 60).$(letters h 56)
{
    echo name,region,cores,memory_gb,gpus,address,labels
    for i in {1000..1999}; do echo "$name$i,SIN,8,64,64,$address$i,$labels"; done
} >"$file"
cluster_init p1 --roles-for-join edge,dash
start_member p1 --machines "$file"
free_port
dash_url=http://127.0.0.1:$port
cluster_join e --roles edge,dash
start_member e --roles edge,dash --http "${dash_url#*//}"
use_edges regions,launch,read p1
settles 1000
for _ in {1..20}; do
    expect_exit 0 flyrpc reserve --count 50 --label "$(letters l 30)" --where "a=$(letters a 55)" \
        --where "b=$(letters b 55)" --name "$(letters n 40)" --timeout 60s
done

for edge in p1 e; do
    step "through $edge"
    use_edges regions,launch,read "$edge"
    expect_exit 0 flyrpc list --json
    expect_json 'length == 1000 and (unique_by(.id) | length) == 1000'
done
dash GET '/v1/vms?limit=1000'
expect_json '.vms | length > 500 and length < 1000'
