# web.sh - the browser of scripts that look at the dashboard, after lib.sh: Debian's Chromium, and its
# driver from dash/web's packages. Ends the script as skipped where one is missing.
# shellcheck shell=bash disable=SC2154

chromium=${CHROMIUM:-/usr/bin/chromium}
needs "$chromium"
said=$("$root/tests/runner/fetch" web) || skip "${said##*skipped: }"
FLY_WEB=$root/build/web
export FLY_WEB CHROMIUM=$chromium

# browse SCRIPT SECONDS - a script of tests/e2e/lib/web, with the dashboard at $DASH_URL
browse() {
    timeout --preserve-status -k 5 "$2" node "$root/tests/e2e/lib/web/$1.mjs" >"$out" 2>"$err" || fail "the browser's part"
    cat "$out"
}

# direct SCRIPT SECONDS [PREFIX...] - the same for a script that calls order(): this shell then runs that function,
# because it owns the nodes. PREFIX runs the browser elsewhere, such as in a network namespace.
direct() {
    local words orders answers browser
    mkfifo "$tmp/orders" "$tmp/answers"
    "${@:3}" timeout --preserve-status -k 5 "$2" node "$root/tests/e2e/lib/web/$1.mjs" \
        >"$tmp/orders" <"$tmp/answers" 2>"$tmp/browser.err" &
    browser=$!
    exec {orders}<"$tmp/orders" {answers}>"$tmp/answers"
    while read -r -u "$orders" -a words; do
        if [ "${words[0]:-}" = order ]; then
            "${words[@]:1}" {orders}<&- {answers}>&-
            echo >&"$answers"
        else
            echo "${words[*]}"
        fi
    done
    exec {orders}<&- {answers}>&-
    wait "$browser" || fail "the browser's part: $(cat "$tmp/browser.err")"
}
