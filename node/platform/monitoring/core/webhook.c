#include "node/platform/monitoring/core/webhook.h"

#include <stdio.h>
#include <string.h>

#define TOKEN_PREFIX "token:"

enum {
    TIME_DIGITS_MAX = 18,
    RECENT_MS = 7 * 86400000, /* the table of alerts need not remember an event for longer */
    SKEW_MS = 60000,          /* between the coordinator and the node that set the webhook */
};

/* The host and port. NULL: the scheme is wrong. */
static const char *host_of(const char *url, size_t *size)
{
    if (strncmp(url, "http://", strlen("http://")) != 0 &&
        strncmp(url, "https://", strlen("https://")) != 0) {
        return NULL;
    }
    const char *host = strchr(url, '/') + 2;
    const char *end = host + strcspn(host, "/?#");
    const char *at = memrchr(host, '@', (size_t)(end - host));
    host = at != NULL ? at + 1 : host;
    *size = (size_t)(end - host);
    return host;
}

bool webhook_url_ok(const char *url)
{
    size_t size = 0;
    const char *host = host_of(url, &size);

    for (const char *at = url; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~' || *at == '\\') {
            return false;
        }
    }
    return host != NULL && size > 0 && host[0] != ':' && strlen(url) < WEBHOOK_URL_SIZE;
}

void webhook_origin(const char *url, char out[static WEBHOOK_URL_SIZE])
{
    size_t size = 0;
    const char *host = host_of(url, &size);

    out[0] = '\0';
    if (host != NULL) {
        (void)snprintf(out, WEBHOOK_URL_SIZE, "%.*s://%.*s", (int)strcspn(url, ":"), url, (int)size,
                       host);
    }
}

bool webhook_is_end(const struct webhook_event *event)
{
    return event->alert != NULL && event->alert->sent % 2 == 1;
}

/* The key of such an alert is "token:SUBJECT/ID/EXPIRES_MS". */
static bool is_token_expiry(const struct webhook_event *event)
{
    if (!webhook_is_end(event) ||
        strncmp(event->alert->key, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) != 0) {
        return false;
    }
    const char *slash = strrchr(event->alert->key, '/');
    const char *digits = slash != NULL ? slash + 1 : "";
    const size_t count = strspn(digits, "0123456789");
    int64_t expires_ms = 0;

    if (count == 0 || count > TIME_DIGITS_MAX || digits[count] != '\0') {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        expires_ms = 10 * expires_ms + (digits[i] - '0');
    }
    return expires_ms <= event->alert->changed_ms;
}

bool webhook_is_recovery(const struct webhook_event *event)
{
    return webhook_is_end(event) && !is_token_expiry(event);
}

void webhook_summary(const struct webhook_event *event, char out[static WEBHOOK_SUMMARY_SIZE])
{
    if (is_token_expiry(event)) {
        const char *subject = event->alert->key + strlen(TOKEN_PREFIX);
        const char *id = strchr(subject, '/') + 1;
        (void)snprintf(out, WEBHOOK_SUMMARY_SIZE,
                       "the token %.*s of %.*s has expired, so whatever still uses it is refused",
                       (int)strcspn(id, "/"), id, (int)strcspn(subject, "/"), subject);
        return;
    }
    (void)snprintf(out, WEBHOOK_SUMMARY_SIZE, "%s%s",
                   webhook_is_recovery(event) ? "Resolved: " : "",
                   event->alert != NULL ? event->alert->summary : "this is a test notification");
}

bool webhook_is_news(const struct timeline *timeline, int64_t time_ms, int64_t set_ms)
{
    if (!timeline_is_possible(time_ms)) {
        return true;
    }
    return timeline_age_ms(timeline, time_ms) < RECENT_MS &&
           (time_ms > set_ms - SKEW_MS || timeline_is_ahead(set_ms, timeline_wall_ms(timeline)));
}
