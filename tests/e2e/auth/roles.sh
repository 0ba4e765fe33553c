#!/bin/bash
# Who may call what, over the wire: every method as nobody, as a user with each scope, as a node of each
# role; and those who are not let in at all: no key to a credential, a foreign cluster's, an expired one,
# one that was meant for another node. Join tokens that are no good, one refusal each.
# Labels: heavy no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
has_grpc=yes
(needs python3:grpc) >/dev/null || { has_grpc= && skip_part "the calls over gRPC need the Python module grpc"; }

{
    echo name,region,address,cores,memory_bytes,status
    echo "sin-0,SIN,10.0.0.1:1,64,256000000000,available"
} >"$tmp/machines.csv"

# called ARGUMENTS - what fly_caller says, into $out
called() { expect_exit 0 fly_caller --port "${node_port[p1]}" "$@"; }

# answers WHO STATUS REASON METHOD... - each of these ended so; * is any that is not a refusal of the caller
answers() {
    local who=$1 status=$2 reason=$3 method line lines words
    shift 3
    lines=$'\n'$(<"$out")
    for method in "$@"; do
        [[ $lines =~ $'\n'("$method "[^$'\n']*) ]] || fail "$who: no answer of $method"
        line=${BASH_REMATCH[1]}
        read -r _ got_status got_reason words <<<"$line"
        if [ "$status" = '*' ]; then
            # Present and Lead were let in, and had no token to show
            [[ "$got_status" != 7 && ("$got_status" != 16 || "$method" =~ ^Slice/(Present|Lead)$) ]] || fail "$who: $line"
        else
            [ "$got_status $got_reason" = "$status $reason" ] || fail "$who: $line, expected $status $reason"
        fi
        [ "$got_status" = 0 ] || [ -n "$words" ] || fail "$who: $line: without a word"
    done
}

# not_let_in WHO REASON WORDS ARGUMENTS
not_let_in() {
    local who=$1 reason=$2 words=$3
    shift 3
    called "$@"
    grep -q "^HELLO 16 $reason .*$words" "$out" || fail "$who: $(cat "$out"), expected $reason: $words"
    expect_equal "$(wc -l <"$out")" 1 "lines"
}

# same_over_nng WHO ARGUMENTS - what $out says, the nng door says too; but methods that stream are not there
same_over_nng() {
    local who=$1
    shift
    cp "$out" "$tmp/rpc"
    expect_exit 0 fly_caller --port "$door" --nng "$@"
    grep 'does not support streaming' "$out" | cut -d' ' -f1 | sort >"$tmp/streams"
    [ -s "$tmp/streams" ] || fail "no method streams"
    diff <(grep -vwFf "$tmp/streams" "$tmp/rpc") <(grep -vwFf "$tmp/streams" "$out") >&2 ||
        fail "$who: over nng another answer"
}

# same_over_grpc WHO TOKEN - for each method in $tmp/rpc, a gRPC client gets the same status and reason
same_over_grpc() {
    [ -n "$has_grpc" ] || return 0
    cut -d' ' -f1 "$tmp/rpc" | python3 "$root/tests/e2e/lib/grpc_caller.py" "$grpc" "$2" >"$out" 2>"$err" ||
        fail "$1: no gRPC calls"
    cut -d' ' -f1-3 "$tmp/rpc" | diff - "$out" >&2 || fail "$1: another answer over gRPC"
}

open=(Health/Check Health/Watch Join/Begin Join/Admit Keys/Sync Edge/Authority Edge/Login SignInCodes/Redeem
    Deploys/DeliverHook)
known=(Health/Echo Reflection/List Reflection/Describe Metrics/Read)
declare -A scope_of=([Edge/Regions]=regions [Edge/Launch]=launch [Edge/Cancel]="launch run" [Edge/List]=read
    [Edge/Machines]="read admin tend" [Edge/Run]="launch run" [Edge/LaunchMany]="launch run" [Edge/Want]=run
    [Edge/Logs]=run [Edge/DeleteLog]=run [AppMetrics/Read]=read [AppLogs/Retained]=run [Edge/Exec]=exec
    [Edge/Stats]=read [Edge/Upload]=run [Edge/Images]=read [Edge/PruneImages]=admin
    [Edge/ChangeAccess]=launch
    [Edge/Extend]=launch [Edge/Lease]=launch [Edge/Edges]="regions launch run exec read destroy watch admin tend"
    [Edge/BuildCaches]=read [Edge/DeleteBuildCaches]=run
    [Edge/Volumes]=read [Edge/ChangeVolume]=run
    [Edge/Releases]=read [Edge/DropReleases]="run destroy" [Edge/KeepRelease]=run
    [Apps/Get]="read run" [Apps/List]=read [Apps/Change]="run destroy" [Apps/Stage]=run
    [Edge/Candidates]=read [Edge/Events]=watch [SignInCodes/Create]=read [Checks/Get]=read
    [Notifications/Get]=admin [Notifications/Set]=admin [Notifications/Test]=admin [Notifications/SetHeartbeat]=admin
    [Backups/Status]="read admin" [Backups/Start]=admin [Backups/Job]=admin [BackupNodes/ReadFile]=admin
    [BackupNodes/RestoreDomain]=admin
    [Credentials/Set]=run [Credentials/List]=read [Credentials/Remove]=run [CredentialNodes/Lend]=run
    [CredentialNodes/Store]=run [CredentialNodes/Restore]=admin
    [SshKeys/Add]="launch admin" [SshKeys/Remove]="launch admin" [SshKeys/List]="read admin" [SshKeys/Removed]="read admin"
    [Domains/List]="read run" [Domains/Change]=run
    [Standby/List]="read run" [Standby/RemoveOld]=run
    [Edge/Status]=read [Edge/Destroy]=destroy [Edge/Watch]=watch [Edge/History]=watch [Edge/Usage]=watch
    [Admin/Members]=read [Admin/Slices]=read [Admin/Leave]=admin [Admin/ClearSlice]=admin
    [Admin/ForgetSlice]=admin [Admin/ForgetMember]=admin [Admin/CreateJoinToken]=admin [Admin/ListJoinTokens]=admin
    [Admin/RevokeJoinToken]=admin [Admin/Reach]=admin [Keys/List]="read admin" [Keys/Change]=admin
    [Edge/Renew]="regions launch run exec read destroy watch admin tend" [Edge/Invite]=admin [Edge/CreateToken]="regions launch run exec read destroy watch admin tend"
    [Council/Replicas]="read admin" [Council/Settle]=admin [Council/Rescue]=admin [Work/Change]=run [Work/Read]=read
    [Upgrade/OldProcesses]=admin
    [Trash/List]=read [Trash/Restore]=run [Trash/Read]=run [Trash/Empty]=destroy
    [VolumeTransfers/Export]=run [VolumeTransfers/Import]=run
    [Deploys/Start]=run [Deploys/Upload]=run [Deploys/Get]="read run" [Deploys/Cancel]=run [Deploys/GetHook]=run
    [Edge/Tokens]=admin [Edge/Users]=admin [Edge/RevokeToken]=admin [Edge/Cordon]=admin [Edge/Trace]=read
    [Tending/Work]="admin tend" [Tending/Claim]="admin tend" [Tending/Renew]="admin tend" [Tending/Finish]="admin tend"
    [Tending/Reservations]="admin tend" [Tending/Shorten]="admin tend"
    [Tending/Report]="admin tend" [Tending/DeclareReady]=admin [Tending/Status]="read admin tend"
    [Line/Detach]=launch [Line/ListDetached]="launch read" [Line/Withdraw]=launch [Edge/Notices]="launch read"
    [Notifications/SetNotices]=admin
    [Line/Wait]="launch run" [Line/Leave]="launch run" [Line/List]="launch run read"
    [MachinesFile/Apply]=admin [MachinesFile/Export]=admin [MachinesFile/CloseRestored]=admin
    [MachinesFile/OpenRestored]=admin [MachinesFile/RestoreBooking]=admin
    [Edge/MoveSlice]=admin [Edge/Quotas]=read [Edge/Set]=admin [Edge/Teams]="read admin"
    [Edge/ChangeTeam]=admin)
declare -A roles_of=([Council/Carry]=peer [Council/Sit]=peer [Council/Copy]=peer
    [Work/At]=edge [Work/Keep]=peer [Work/Cron]=peer
    [Work/Plans]=peer [Notifications/Exchange]="edge peer"
    [Slice/Present]="edge peer" [Slice/Call]="edge peer" [Slice/Run]=edge [Slice/Logs]=edge
    [Slice/Layer]=peer [Slice/Dial]="edge peer" [Slice/Images]=edge [Slice/Volumes]=edge [Slice/Releases]=edge
    [Slice/BuildCaches]=edge [UpgradeNodes/OldProcesses]=edge
    [Slice/Stage]=edge [Slice/CopyRelease]=peer [Slice/Folder]=peer [TrashNodes/Ask]=edge
    [AppNodes/Exchange]="edge peer" [AppNodes/Sync]="edge peer" [AppNodes/Commit]=edge
    [BackupNodes/Exchange]="edge peer" [CredentialNodes/Exchange]="edge peer"
    [Deploys/WakeFollower]="edge peer"
    [StandbyNodes/Exchange]=peer [StandbyNodes/Copies]=edge
    [MachinesFileNodes/Poll]=peer [MachinesFileNodes/Fetch]=peer
    [TendingNodes/Claim]=edge [TendingNodes/Renew]=edge [TendingNodes/Finish]=edge [TendingNodes/Report]=edge
    [TendingNodes/DeclareReady]=edge [TendingNodes/Tenders]=edge
    [LineNodes/Wait]=edge [LineNodes/Leave]=edge [LineNodes/List]=edge [LineNodes/Wake]=edge [LineNodes/Detached]=edge
    [LineNodes/Announce]=edge [LineNodes/Adopt]=edge [LineNodes/Awaited]=edge
    [MachinesFileNodes/Apply]=edge [MachinesFileNodes/Export]=edge
    [DomainNodes/Store]=peer [DomainNodes/Sync]="edge peer" [DomainNodes/Report]=edge [DomainNodes/Commit]=edge
    [Slice/Exec]=edge [Slice/Stats]=edge [Slice/DeleteLog]=edge [Slice/Upload]=edge [Slice/Replay]="edge peer dash"
    [Slice/Machines]="edge peer dash" [Slice/Host]="edge dash" [Slice/List]="edge peer dash" [Slice/Seen]=peer
    [Slice/Gossip]="edge peer dash" [Slice/Successor]="edge peer dash" [Slice/Ledger]="edge peer dash"
    [Slice/Forget]="edge peer dash" [Slice/TokenNotes]="edge peer dash" [Slice/Cordon]=edge [Slice/Trace]=edge
    [AppMetrics/NodeRead]=edge
    [Slice/Uses]=edge [Slice/Past]=edge [Slice/Bookable]=edge [Slice/BookingLock]=edge
    [Slice/Lead]=edge [AppLogs/HostRetained]=edge)

step "a cluster, and another"
cluster_init p1 --region SIN --roles-for-join peer,edge,dash,admit
free_port
door=$port
free_port
grpc=127.0.0.1:$port
start_member p1 --machines "$tmp/machines.csv" --nng "127.0.0.1:$door" --grpc "$grpc"
for role in edge peer dash; do
    cluster_join "$role" --roles "$role"
done
cp -a "$tmp/p1/state" "$tmp/server" # what a caller knows of the server, and of its admission key
expect_exit 0 flynode init --state "$tmp/foreign" --name stranger --rpc 127.0.0.1:7999 --json
foreign_token=$(json_get .join_token)

knows_the_cluster() {
    called --token "$(token_of p1 launch)"
    ! grep -q 'has just started' "$out"
}
wait_for 30 "a node that knows the cluster" knows_the_cluster

step "every method of the node is asked for"
called
cut -d' ' -f1 "$out" | sort >"$tmp/methods"
printf '%s\n' "${open[@]}" "${known[@]}" "${!scope_of[@]}" "${!roles_of[@]}" | sort | diff - "$tmp/methods" >&2 ||
    fail "a method is missing here, or there"

step "nobody"
answers nobody '*' '*' "${open[@]}"
# the RPC layer says so, before a node looks
answers nobody 16 NONE "${known[@]}" "${!scope_of[@]}" "${!roles_of[@]}"
expect_text "$out" "needs a token"
cp "$out" "$tmp/rpc"
same_over_grpc nobody ""

for scope in regions launch run exec read destroy watch admin tend; do
    step "a user with $scope"
    called --token "$(token_of p1 "$scope")"
    for method in "${!scope_of[@]}"; do
        if [[ $scope = run && $method =~ ^CredentialNodes/(Lend|Store)$ ]]; then
            answers "$scope" 7 NONE "$method" # the caller has no worker's pass
        elif [[ $scope = launch && $method =~ ^SshKeys/(Add|Remove)$ ]]; then
            answers "$scope" 7 NONE "$method" # the token is no login
        elif [[ " ${scope_of[$method]} " == *" $scope "* ]]; then
            answers "$scope" '*' '*' "$method"
        else
            answers "$scope" 7 SCOPE_MISSING "$method"
        fi
    done
    answers "$scope" 7 ROLE "${!roles_of[@]}"
    answers "$scope" '*' '*' "${known[@]}"
    same_over_nng "$scope" --token "$(token_of p1 "$scope")"
    same_over_grpc "$scope" "$(token_of p1 "$scope")"
done

for role in edge peer dash; do
    step "a node that is $role"
    called --state "$tmp/$role/state" --server "$tmp/server"
    for method in "${!roles_of[@]}"; do
        if [[ $role = edge && $method =~ ^(StandbyNodes/Copies|LineNodes/Detached)$ ]]; then
            answers "$role" 16 TOKEN_UNKNOWN "$method" # an edge asks on behalf of a user
        elif [[ $role = edge && $method = Slice/Dial ]]; then
            answers "$role" 7 NONE "$method" # it names no stable or published port
        elif [[ $role != dash && $method =~ ^(Notifications|CredentialNodes)/Exchange$ ]]; then
            answers "$role" 7 NONE "$method" # the caller has not proved that it holds the keys
        elif [[ " ${roles_of[$method]} " == *" $role "* ]]; then
            answers "$role" '*' '*' "$method"
        else
            answers "$role" 7 ROLE "$method"
        fi
    done
    for method in "${!scope_of[@]}"; do
        if [[ $role = edge && $method =~ ^(Admin/Reach|MachinesFile/.*Restore.*|Deploys/(Upload|Get|Cancel)|VolumeTransfers/.*|BackupNodes/ReadFile)$ ]]; then
            answers "$role" 16 TOKEN_UNKNOWN "$method" # an edge forwards these with the user's token
        else
            answers "$role" 7 ROLE "$method"
        fi
    done
    answers "$role" '*' '*' "${known[@]}"
done

step "users who are not let in"
token=$(token_of p1 read)
not_let_in "a broken token" TOKEN_INVALID . --token "${token%???}AAA"
not_let_in "no token at all" TOKEN_INVALID . --token "hello"
short=$(token_of p1 read 1s)
later=$(($(date +%s) + 2))
past() { [ "$(date +%s)" -gt "$later" ]; }
not_let_in "a foreign token" TOKEN_INVALID . \
    --token "$(flyrpc token create --state "$tmp/foreign" --scope read </dev/null)"
wait_for 10 "the token to expire" past
not_let_in "an expired token" TOKEN_EXPIRED expired --token "$short"

step "nodes that are not let in"
not_let_in "another's credential without its key" NODE_INVALID . \
    --state "$tmp/edge/state" --credential "$tmp/peer/state" --server "$tmp/server"
not_let_in "the server's own credential without its key" NODE_INVALID . \
    --state "$tmp/edge/state" --credential "$tmp/server" --server "$tmp/server"
not_let_in "a foreign node" NODE_INVALID . --state "$tmp/foreign" --server "$tmp/server"
not_let_in "a foreign node that knows our name" NODE_INVALID . \
    --state "$tmp/foreign" --cluster "$tmp/server" --server "$tmp/server"
not_let_in "a node that meant another" NODE_INVALID . --state "$tmp/edge/state" --server "$tmp/peer/state"
not_let_in "an expired node" NODE_INVALID expired \
    --state "$tmp/edge/state" --expired "$tmp/server" --server "$tmp/server"
not_let_in "roles that its own admission key may not give" NODE_INVALID . \
    --state "$tmp/edge/state" --expired "$tmp/foreign" --roles peer,admit --server "$tmp/server"
grep -q "node.hello_refused" "$tmp/p1/log" || fail "the log does not say so"

# refused_join CODE WORDS TOKEN ARGUMENTS
refused_join() {
    local want=$1 words=$2
    shift 2
    rm -rf "$tmp/joiner"
    expect_exit "$want" flynode join --state "$tmp/joiner" --name joiner --timeout 60s "${@:2}" "$1"
    expect_text "$err" "$words"
    [ ! -e "$tmp/joiner/cluster.json" ] || fail "it has an identity"
}

# new_token ARGUMENTS - sets $token and $token_id
new_token() {
    expect_exit 0 flyrpc join-token create "$@" --json
    token=$(json_get .token)
    token_id=$(json_get .id)
}

step "join tokens that are no good"
use p1 admin
new_token --roles edge
refused_join 77 "roles" "$token" --roles peer
expect_exit 0 flynode join --state "$tmp/once" --name once "$token"
refused_join 77 "used" "$token"
new_token --roles edge
expect_exit 0 flyrpc join-token revoke "$token_id"
refused_join 77 "revoked" "$token"
new_token --roles edge --life 1s
later=$(($(date +%s) + 2))
wait_for 10 "the token to expire" past
refused_join 77 "expired" "$token"
stop_node p1

step "a foreign cluster's token at this address: the one that answers is not the one that was meant"
expect_exit 0 flynode init --state "$tmp/other" --name other --rpc "127.0.0.1:${node_port[p1]}" --json
foreign_token=$(json_get .join_token)
start_member p1 --machines "$tmp/machines.csv"
refused_join 77 "" "$foreign_token"
stop_node p1
