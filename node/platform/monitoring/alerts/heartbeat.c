/*
 * heartbeat - requests a URL once a minute, so that an outside service notices when the requests
 * stop. Every node with the keys sends its own, so one node's failure causes no false alarm.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/monitoring/alerts/parts.h"
#include "proto/base/log.h"

enum { BEAT_MS = 60000, RETRY_MS = 15000 };

void heartbeat_reset(struct notify *n)
{
    notify_run_abandon(&n->beat);
    n->beat = (struct notify_run){.began_ms = 0};
    message_free(n->last_beat);
    n->last_beat = NULL;
    n->beat_ms = 0;
}

/* `status`: of HTTP, "000" without a response, or NULL if curl did not run. */
static void end_beat(struct notify *n, const char *status, int64_t now_ms)
{
    Fly__V1__Delivery beat = FLY__V1__DELIVERY__INIT;
    const bool accepted = status != NULL && status[0] == '2';

    if (!accepted && status != NULL && status[0] != '0') {
        (void)snprintf(n->beat.error, sizeof n->beat.error,
                       "the heartbeat URL answered with HTTP status %.3s", status);
    }
    beat.time_ms = n->beat.began_ms;
    beat.node = (char *)(uintptr_t)n->f->config.node_name;
    beat.summary = (char *)(uintptr_t) "heartbeat";
    beat.error = accepted ? beat.error : n->beat.error;
    if (!accepted && (n->last_beat == NULL || n->last_beat->error[0] == '\0')) {
        fly_log_warn("heartbeat.failed", F_STR("error", beat.error));
    }
    message_free(n->last_beat);
    n->last_beat = message_copy(&beat.base);
    n->beat_ms = accepted ? n->beat_ms : now_ms + RETRY_MS;
}

void heartbeat_turn(struct notify *n, struct owner_now now)
{
    const struct front *f = n->f;
    json_t *printed = NULL;

    if (notify_run_poll(&n->beat, &printed)) {
        end_beat(n, json_string_value(json_object_get(printed, "status")), now.boot_ms);
        json_decref(printed);
    }
    if (n->heartbeat_url[0] == '\0' || !f->issues || !f->open || f->stopping ||
        n->beat.worker.pid != 0 || now.boot_ms < n->beat_ms) {
        return;
    }
    n->beat_ms = now.boot_ms + BEAT_MS;
    if (!notify_run_webhook(&n->beat, n->f, n->heartbeat_url, NULL, front_wall_ms(n->f, now))) {
        end_beat(n, NULL, now.boot_ms);
    }
}
