#!/bin/bash
# `reserve` is `launch` with other defaults, and `extend` gives its VMs a new end.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

cat >"$file" <<'CSV'
name,region,address,cores,memory_gb
m1,SIN,10.9.0.1,8,64
m2,FRA,,4,16
CSV
cluster_init p1
start_member p1
use_edges regions,launch,read,destroy,run,exec,admin,watch p1
expect_exit 0 flyrpc machines apply "$file"
settles 2
admin=$FLYRPC_TOKEN
FLYRPC_TOKEN=$(user_token ana)

step "bad input"
expect_exit 64 flyrpc reserve --cores 2
expect_text "$err" "--memory is missing"
expect_exit 64 flyrpc reserve --whole-machine --cores 2 --memory 1
expect_exit 64 flyrpc reserve --device gpu=none
expect_exit 64 flyrpc reserve --image nginx
expect_exit 64 flyrpc launch --region SIN
expect_exit 64 flyrpc launch --whole-machine
expect_exit 64 flyrpc launch --region SIN --whole-machine -- true
expect_exit 64 flyrpc extend board
expect_exit 64 flyrpc extend board soon
expect_exit 1 flyrpc extend board 1h
expect_exit 2 flyrpc reserve --where gpu=h100

step "whole machines in any region, and a key"
expect_exit 0 flyrpc reserve --count 2 --label both --json
expect_json '.vms | map([.machine, .cores]) | sort == [["m1", 8], ["m2", 4]]'
expect_exit 2 flyrpc reserve
expect_exit 2 flyrpc place --region any --whole-machine
expect_exit 0 flyrpc destroy --label both --yes
expect_exit 0 flyrpc place --region any --whole-machine --json
expect_json '[.regions[].fits] == [1, 1]'
expect_exit 0 flyrpc reserve --region SIN --key once --name board --ttl 1h --json
id=$(json_get .id)
first_end=$(json_get .ends_at)
expect_exit 0 flyrpc reserve --region SIN --key once --name board --ttl 1h
expect_text "$out" "m1 (10.9.0.1) is yours until "
expect_text "$out" "Its id is $id."
expect_exit 2 flyrpc launch --region SIN --cores shared --memory 1

step "extend, for the owner and an admin, in the user's time zone"
expect_exit 0 flyrpc extend board 4h --json
expect_json '.id == $id and .ends_at > $first' --arg id "$id" --arg first "$first_end"
FLYRPC_TOKEN=$(user_token ben) expect_exit 77 flyrpc extend "$id" 1s
FLYRPC_TOKEN=$admin TZ=XYZ-5:30 expect_exit 0 flyrpc extend "$id" 3d
expect_text "$out" "is reserved for ana until $(TZ=XYZ-5:30 date -d "$(end_of "$id")" '+%a %H:%M')."
expect_exit 0 flyrpc destroy "$id" --yes
expect_exit 1 flyrpc extend "$id" 1h
expect_exit 1 flyrpc reserve --region SIN --key once --name board --ttl 1h
refuse_text "$out" yours

step "shares, and launch --whole-machine"
expect_exit 0 flyrpc reserve --region SIN --cores 2 --memory 4
expect_text "$out" "A share of m1"
expect_exit 0 flyrpc launch --region any --whole-machine --json
expect_json '.machine == "m2" and .cores == 4'
stop_node p1
