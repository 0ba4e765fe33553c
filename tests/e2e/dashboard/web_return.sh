#!/bin/bash
# An invited user who has only a browser returns after closing it, outlasts the first token, and adds a device at another
# node. Removing the user ends both devices.
# Labels: slow cost=100 browser no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/dash.sh"

two_dashboards
expect_exit 0 flyrpc users invite bob --session 90s --json
DASH_URL=$url_a DASH_TOKEN=$(json_get .invite) PROFILE=$tmp/profile browse return 600
