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
import pathlib
from buildbot.plugins import schedulers, secrets, steps, util, worker
from buildbot.util.service import BuildbotService
from twisted.internet import defer, task

# Debian lacks Buildbot's web interface, so files stand for its buttons.
class Buttons(BuildbotService):
    name = "buttons"

    def startService(self):
        task.LoopingCall(self.poll).start(0.5, now=False)
        return super().startService()

    @defer.inlineCallbacks
    def poll(self):
        for action, path in ("force", ("forceschedulers", "force")), ("stop", ("builds", 2)):
            if pathlib.Path(action).exists():
                pathlib.Path(action).unlink()
                yield self.master.data.control(action, {"owner": "ci"}, path)
        for build in (yield self.master.data.get(("builds",))):
            if build["complete"]:
                pathlib.Path(f"build-{build['buildid']}-result-{build['results']}").touch()

factory = util.BuildFactory()
factory.addStep(steps.ShellCommand(command="cp $PWD/* ."))
$(section Buildbot | block py)
BuildmasterConfig = {
    "buildbotNetUsageData": None,
    "protocols": {"pb": {"port": "tcp:9989:interface=127.0.0.1"}},
    "services": [Buttons()],
    "secretsProviders": [secrets.SecretInAFile(dirname="$tmp/secrets")],
    "workers": [worker.Worker("runner", "password")],
    "builders": [util.BuilderConfig(name="hardware", workernames=["runner"], factory=factory)],
    "schedulers": [schedulers.ForceScheduler(name="force", builderNames=["hardware"])],
}
CONFIG
expect_exit 0 python3 "$bin/buildbot-worker" create-worker "$tmp/worker" 127.0.0.1:9989 runner password
# has_result BUILD RESULT - 0 is a success, and 6 a cancelled build
has_result() {
    compgen -G "$tmp/master/build-$1-*" >"$out" && expect_equal "$(<"$out")" "$tmp/master/build-$1-result-$2"
}
python3 "$bin/buildbot" start --nodaemon "$tmp/master" >"$err" 2>&1 &
wait_for 30 "the master" grep -qs "BuildMaster is running" "$tmp/master/twistd.log"
printf '#!/bin/bash\necho "$1" >%s/tested\n[ -e %s/quick ] || exec sleep 1000\n' "$tmp" "$tmp" >run-tests
"${as_runner[@]}" python3 "$bin/buildbot-worker" start --nodaemon "$tmp/worker" >/dev/null 2>&1 &
touch "$tmp/quick"
touch "$tmp/master/force"
wait_for 30 "the build" has_result 1 0
expect_clean_board
rm "$tmp/quick"
touch "$tmp/master/force"
wait_for 30 "the job" test -s "$tmp/tested"
touch "$tmp/master/stop"
wait_for 30 "the cancelled build" has_result 2 6
expect_clean_board
