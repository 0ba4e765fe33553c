#include "node/monitoring/core/webhook.h"

#include <stdio.h>
#include <string.h>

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

bool webhook_is_recovery(const struct webhook_event *event)
{
    return event->alert != NULL && event->alert->sent % 2 == 1;
}

void webhook_summary(const struct webhook_event *event, char out[static WEBHOOK_SUMMARY_SIZE])
{
    (void)snprintf(out, WEBHOOK_SUMMARY_SIZE, "%s%s",
                   webhook_is_recovery(event) ? "Resolved: " : "",
                   event->alert != NULL ? event->alert->summary : "this is a test notification");
}
