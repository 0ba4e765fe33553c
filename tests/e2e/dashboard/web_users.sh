#!/bin/bash
# The page Users in a browser: quotas, teams, open invites, and the removal of a user who has machines.
# Labels: slow browser no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
needs ssh-keygen

free_port
export DASH_URL=http://127.0.0.1:$port
printf 'name,region,cores,memory,devices\ngpu-1,FRA,32,256GB,gpu=4\npi-1,FRA,4,8GB,\n' >"$tmp/rows.csv"
cluster_init a
start_member a --machines "$tmp/rows.csv" --http "${DASH_URL#http://}"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
ADA_TOKEN=$(flyrpc token create --subject ada --scope regions,launch,read,destroy,watch)
FLYRPC_TOKEN=$ADA_TOKEN wait_for 30 "a GPU" flyrpc reserve --device gpu=1 --name training --key training
FLYRPC_TOKEN=$ADA_TOKEN expect_exit 0 flyrpc reserve --ttl 2h --name board
printf 'name,region,cores,memory,teams\nfw-1,FRA,4,8GB,fw\nfw-2,FRA,4,8GB,\n' >"$tmp/teams.csv"
expect_exit 0 flyrpc machines apply "$tmp/teams.csv"
FLYRPC_TOKEN=$ADA_TOKEN expect_exit 0 flyrpc reserve fw-2 --name class --at "$(date -ud '+2 days' +%F)T05:00:00Z" --ttl 1h
expect_exit 0 flyrpc reserve fw-2 --name demo --at "$(date -ud '+3 days' +%F)T05:00:00Z" --ttl 1h
expect_exit 0 flyrpc allow demo ada
ssh-keygen -q -N '' -t ed25519 -f "$tmp/ada" || fail ssh-keygen
expect_exit 0 flyrpc users key add "$tmp/ada.pub" --user ada
ADA_TOKEN=$ADA_TOKEN DASH_TOKEN=$FLYRPC_TOKEN browse users 400
stop_node a
