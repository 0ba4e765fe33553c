#!/bin/bash
# act and Debian's Buildbot run the examples of docs/guides/CI.md as printed. A cancelled build cleans up.
# Labels: long
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated buildbot act "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/unpacked.sh"
act=$root/build/conda/act/bin/act
[ -x "$act" ] || skip "needs conda-forge's act"
# shellcheck disable=SC2046 # packages have no blanks
unpack_once $(packages_listed buildbot | sed 's/|.*//')
. "$root/tests/e2e/lib/ci_guide.sh"
export HOME=$tmp/runner ACT_DISABLE_VERSION_CHECK=1
mkdir -p "$HOME" .github/workflows
as_runner=(env "XDG_CONFIG_HOME=$HOME/config")

step "act"
section "GitHub Actions" | block yaml >.github/workflows/hardware.yml
git init -q && git add . && git -c user.name=ci -c user.email=ci@example.org commit -qm tests
act=("${as_runner[@]}" "$act" --platform self-hosted=-self-hosted --no-cache-server --container-daemon-socket -
    --secret "FLYRPC_TOKEN=$job_token")
expect_exit 0 "${act[@]}" --env TEST_SECONDS=0
expect_clean_board

step "Buildbot"
export PYTHONPATH=$unpacked_root/usr/lib/python3/dist-packages PYTHONDONTWRITEBYTECODE=1
bin=$unpacked_root/usr/bin
mkdir -m 700 "$tmp/secrets"
(umask 077 && echo "$job_token" >"$tmp/secrets/flyrpc-token")
expect_exit 0 python3 "$bin/buildbot" create-master "$tmp/master"
cat >"$tmp/master/master.cfg" <<CONFIG
from buildbot.plugins import schedulers, secrets, steps, util, worker
factory = util.BuildFactory()
factory.addStep(steps.ShellCommand(command="cp $PWD/* ."))
$(section Buildbot | block py)
BuildmasterConfig = {
    "buildbotNetUsageData": None,
    "protocols": {"pb": {"port": "tcp:9989:interface=127.0.0.1"}},
    "www": {"port": "tcp:8010:interface=127.0.0.1"},
    "secretsProviders": [secrets.SecretInAFile(dirname="$tmp/secrets")],
    "workers": [worker.Worker("runner", "password")],
    "builders": [util.BuilderConfig(name="hardware", workernames=["runner"], factory=factory)],
    "schedulers": [schedulers.ForceScheduler(name="force", builderNames=["hardware"])],
}
CONFIG
expect_exit 0 python3 "$bin/buildbot-worker" create-worker "$tmp/worker" 127.0.0.1:9989 runner password
api() { curl -sf --noproxy '*' "http://127.0.0.1:8010/api/v2/$1" "${@:2}" >"$out"; }
order() { api "$1" -H 'Content-Type: application/json' -d "{\"jsonrpc\": \"2.0\", \"id\": 1, \"method\": \"$2\", \"params\": {}}"; }
# has_result BUILD RESULT
has_result() { api "builds/$1" && jq -e '.builds[0].complete' "$out" >/dev/null && expect_json ".builds[0].results == $2"; }
python3 "$bin/buildbot" start --nodaemon "$tmp/master" >"$err" 2>&1 &
wait_for 60 "the master" api forceschedulers/force
printf '#!/bin/bash\necho "$1" >%s/tested\n[ -e %s/quick ] || exec sleep 1000\n' "$tmp" "$tmp" >run-tests
"${as_runner[@]}" python3 "$bin/buildbot-worker" start --nodaemon "$tmp/worker" >/dev/null 2>&1 &
touch "$tmp/quick"
order forceschedulers/force force || fail "Buildbot starts no build"
wait_for 60 "the build" has_result 1 0
expect_clean_board
rm "$tmp/quick"
order forceschedulers/force force || fail "Buildbot starts no build"
wait_for 60 "the job" test -s "$tmp/tested"
order builds/2 stop || fail "Buildbot cancels no build"
wait_for 60 "the cancelled build" has_result 2 6
expect_clean_board
