# uploads.sh - three hosts with the app of uploads.py, a webhook, and visitors who keep uploading. After lib.sh.
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

call_s=$((3 * call_s))
volumes=(data)
nodes=3
deploy_options=()

uploads_up() {
    with_etcd
    app_hosts_up 3
    expect_mounts
    expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,read,destroy,watch,exec,admin
    expect_exit 0 fly login "$(cat "$out")"
    start_webhook
    mkdir "$tmp/app"
    cp "$root/tests/e2e/lib/standby/uploads.py" "$tmp/app"
    echo 'web: python3 uploads.py' >"$tmp/app/Procfile"
    expect_exit 0 fly deploy "$tmp/app" --name shop --memory 100MB --volume data:/v:100MB "${deploy_options[@]}"
    nsenter --net="/run/netns/$(space "$laptop")" python3 "$root/tests/e2e/lib/standby/uploader.py" "$tmp" \
        >>"$tmp/acknowledged" 2>"$tmp/uploader.log" </dev/null &
    disown
}

has_uploads() { [ "$(wc -l <"$tmp/acknowledged")" -ge "$1" ]; }
await_uploads() { wait_for 120 "more uploads" has_uploads "$(($(wc -l <"$tmp/acknowledged") + 5))"; }
list_uploads() { at "$laptop" curl -fsS -m 20 -H 'Host: shop.localhost' "http://10.74.0.$primary:7480/list" >"$tmp/stored" 2>"$err"; }

expect_all_uploads() {
    await_current
    await_uploads
    sort "$tmp/acknowledged" >"$tmp/expected"
    wait_for 60 "the list of uploads" list_uploads
    expect_equal "$(sort "$tmp/stored" | comm -13 - "$tmp/expected" | wc -l)" 0 "the number of lost uploads"
}

is_gone() { ! process_mark "$1" >/dev/null; }
is_killed() { is_gone "$1" || grep -qE '^(Sig|Shd)Pnd:.*[13579bdf]..$' "/proc/$1/status"; }
tracker_has_ended() { flock -n "$tmp/home$1"/state/standby/[0-9a-f]*/tracker true; }
history_has() { fly history shop >"$out" 2>"$err" </dev/null && grep -qE "$1" "$out"; }
# heard EVENT STATUS
heard() { jq -se --arg e "$1" --arg s "$2" 'any(.event == $e and .status == $s)' "$tmp/events" >/dev/null; }
