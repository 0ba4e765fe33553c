#include "proto/model/health_settings.h"

#include <string.h>
#include <strings.h>

#include "proto/base/check.h"

bool health_settings_header_ok(const char *header)
{
    const size_t name = strspn(header, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                       "0123456789!#$%&'*+-.^_`|~");

    for (const char *at = header; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            return false;
        }
    }
    return name > 0 && header[name] == ':';
}

bool health_settings_is_credential(const char *header)
{
    static const char *const signs[] = {"authorization", "cookie",  "token", "secret",
                                        "password",      "api-key", "apikey"};

    for (const char *at = header; *at != '\0' && *at != ':'; at++) {
        for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
            if (strncasecmp(at, signs[i], strlen(signs[i])) == 0) {
                return true;
            }
        }
    }
    return false;
}

enum fly_status health_settings_check(const Fly__V1__HealthSettings *s, struct fly_error *error)
{
    size_t bytes = 0;

    for (size_t i = 0; i < s->n_headers; i++) {
        if (!health_settings_header_ok(s->headers[i])) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "a health check header must be 'Name: value' in printable ASCII");
        }
        bytes += strlen(s->headers[i]);
    }
    if (s->n_headers > HEALTH_SETTINGS_HEADERS_MAX || bytes > HEALTH_SETTINGS_HEADER_BYTES) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a health check is limited to %d headers with %d bytes in total",
                             HEALTH_SETTINGS_HEADERS_MAX, HEALTH_SETTINGS_HEADER_BYTES);
    }
    if (s->n_command > HEALTH_SETTINGS_WORDS_MAX ||
        (s->n_command > 0 && s->command[0][0] == '\0')) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "a health check command needs a program, and is limited to %d arguments",
            HEALTH_SETTINGS_WORDS_MAX);
    }
    if (s->interval_ms != 0 && s->interval_ms < HEALTH_SETTINGS_INTERVAL_MIN_MS) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the health check interval must be at least %d ms",
                             HEALTH_SETTINGS_INTERVAL_MIN_MS);
    }
    if (s->interval_ms > HEALTH_SETTINGS_TIME_MAX_MS ||
        s->timeout_ms > HEALTH_SETTINGS_TIME_MAX_MS ||
        s->start_period_ms > HEALTH_SETTINGS_TIME_MAX_MS ||
        s->restart_after_ms > HEALTH_SETTINGS_TIME_MAX_MS ||
        s->retries > HEALTH_SETTINGS_RETRIES_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "health check times are limited to 24 hours, and retries to %d",
                             HEALTH_SETTINGS_RETRIES_MAX);
    }
    return FLY_OK;
}
