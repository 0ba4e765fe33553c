/* health_settings - the limits of a workload's health check settings. Pure. */
#ifndef FLY_PROTO_MODEL_HEALTH_SETTINGS_H
#define FLY_PROTO_MODEL_HEALTH_SETTINGS_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"

enum {
    HEALTH_SETTINGS_WORDS_MAX = 256,
    HEALTH_SETTINGS_HEADERS_MAX = 16,
    HEALTH_SETTINGS_HEADER_BYTES = 2048, /* of all headers */
    HEALTH_SETTINGS_INTERVAL_MIN_MS = 100,
    HEALTH_SETTINGS_TIME_MAX_MS = 86400 * 1000,
    HEALTH_SETTINGS_RETRIES_MAX = 1000,
};

/* Whether the text is one HTTP header: "Name: value". */
bool health_settings_header_ok(const char *header);
/* Whether the header's name suggests a secret. Hosts store headers unencrypted. */
bool health_settings_is_credential(const char *header);
/* INVALID_ARGUMENT: `error` names the setting. */
enum fly_status health_settings_check(const Fly__V1__HealthSettings *s, struct fly_error *error);

#endif
