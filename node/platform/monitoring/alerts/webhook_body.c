#include "node/platform/monitoring/alerts/webhook_body.h"

#include <inttypes.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/time.h"

enum { ID_BYTES = 16, MESSAGE_SIZE = WEBHOOK_SUMMARY_SIZE + ALERT_TEXT_SIZE + 32 };

/* Chat services must not find a mention or a link's markup in an app's text. Only Slack's format
 * has entities. */
static json_t *chat_text(const char *text, bool entities)
{
    char out[5 * MESSAGE_SIZE];
    char *at = out;

    for (; *text != '\0'; text++) {
        const char *other = *text == '@'               ? "@\u200b"
                            : entities && *text == '<' ? "&lt;"
                            : entities && *text == '>' ? "&gt;"
                            : entities && *text == '&' ? "&amp;"
                                                       : NULL;
        at = mempcpy(at, other != NULL ? other : text, other != NULL ? strlen(other) : 1);
    }
    return json_stringn(out, (size_t)(at - out));
}

/* Every node computes the same id for an event. */
static json_t *id_of(const struct webhook_event *event)
{
    const struct alert *a = event->alert;
    char text[2 * ALERT_KEY_SIZE];
    uint8_t hash[ID_BYTES];
    char hex[2 * ID_BYTES + 1];

    (void)snprintf(text, sizeof text, "%.64s %" PRId64 " %" PRId64 " %s", event->cluster,
                   event->set_ms, a != NULL ? a->sent + 1 : event->test_ms,
                   a != NULL ? a->key : "");
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    return json_string(sodium_bin2hex(hex, sizeof hex, hash, sizeof hash));
}

char *webhook_body(const struct webhook_event *event)
{
    const struct alert *a = event->alert;
    const bool recovery = webhook_is_recovery(event);
    const bool ends = webhook_is_end(event);
    const char *status = recovery ? "resolved" : ends ? "expired" : "firing";
    const char *fix = a != NULL && !recovery && a->fix[0] != '\0' ? a->fix : NULL;
    char summary[WEBHOOK_SUMMARY_SIZE];
    char message[MESSAGE_SIZE];
    char time[FLY_TIME_TEXT_SIZE];

    webhook_summary(event, summary);
    (void)snprintf(message, sizeof message, "Flylight: %s%s%s", summary,
                   fix != NULL ? "\nNext step: " : "", fix != NULL ? fix : "");
    fly_time_format(a == NULL ? event->test_ms : ends ? a->changed_ms : a->began_ms, time);
    json_t *body =
        json_pack("{s:o,s:s,s:s,s:s,s:s,s:s,s:o?,s:o?,s:o?,s:o?}", "id", id_of(event), "cluster",
                  event->cluster, "event", a != NULL ? alert_event(a->key) : "test", "status",
                  status, "key", a != NULL ? a->key : "test", "time", time, "summary",
                  json_string(summary), "fix", fix != NULL ? json_string(fix) : NULL, "text",
                  chat_text(message, true), "content", chat_text(message, false));
    if (a != NULL && a->owner[0] != '\0') {
        (void)json_object_set_new(body, "owner", json_string(a->owner));
        (void)json_object_set_new(body, "machine", json_string(a->machine));
    }
    char *text = json_dumps(body, JSON_COMPACT | JSON_ENSURE_ASCII);
    json_decref(body);
    FLY_CHECK(text != NULL);
    return text;
}
