/*
 * notify - tells the service manager that started this node how it is: systemd's Type=notify.
 * Shell.
 */
#include <stdio.h>

#include "node/loop/node_parts.h"
#include "proto/base/program.h"

enum state {
    STATE_NONE,
    STATE_STARTING,
    STATE_SERVING,
    STATE_SILENT,
    STATE_QUARANTINED,
    STATE_STOPPING
};

static enum state state_of(const struct node *n, bool serves)
{
    if (n->phase >= DRAINING) { /* after STOPPING=1, systemd would kill a restarted node */
        return n->keys.restart ? STATE_NONE : STATE_STOPPING;
    }
    if (n->server == NULL) {
        return STATE_NONE;
    }
    if (n->standing_begun && standing_state(&n->standing) == STANDING_QUARANTINED) {
        return STATE_QUARANTINED;
    }
    if (n->phase == STARTING) {
        return STATE_STARTING;
    }
    return serves ? STATE_SERVING : STATE_SILENT;
}

void notify_node(const struct node *n, bool serves)
{
    static enum state told = STATE_NONE;
    enum state state = state_of(n, serves);
    const char *what = "stopping";
    const char *detail = "";
    char text[STANDING_TEXT_SIZE + CONFIG_TEXT_SIZE];

    if (state == told || state == STATE_NONE) {
        return;
    }
    if (state == STATE_STARTING || state == STATE_SERVING) {
        what = state == STATE_SERVING ? "serving at " : "starting, listening at ";
        detail = rpc_server_url(n->server, 0);
    } else if (state == STATE_SILENT) {
        what = "the slice is not serving: see the node's log";
    } else if (state == STATE_QUARANTINED) {
        what = "quarantined: ";
        detail = standing_text(&n->standing);
    }
    (void)snprintf(text, sizeof text, "%s\nSTATUS=%s%s",
                   state == STATE_STOPPING ? "STOPPING=1" : "READY=1", what, detail);
    if (fly_program_notify(text)) {
        told = state;
    }
}
