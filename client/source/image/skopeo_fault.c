/* skopeo_fault - the kinds of faults in skopeo.h. */
#include <errno.h>
#include <string.h>

#include "client/source/image/skopeo.h"
#include "proto/base/check.h"

static const char *const fault_names[] = {
    [SKOPEO_OTHER] = "other",
    [SKOPEO_INTERRUPTION] = "interruption",
    [SKOPEO_UNREACHABLE] = "unreachable",
    [SKOPEO_RATE_LIMIT] = "rate_limit",
    [SKOPEO_UNAUTHORIZED] = "unauthorized",
    [SKOPEO_PLAIN_HTTP] = "plain_http",
    [SKOPEO_MISSING] = "missing",
};

const char *skopeo_fault_name(enum skopeo_fault fault)
{
    return fault_names[fault];
}

enum skopeo_fault skopeo_fault_by_name(const char *name)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(fault_names); i++) {
        if (strcmp(name, fault_names[i]) == 0) {
            return (enum skopeo_fault)i;
        }
    }
    return SKOPEO_OTHER;
}

enum skopeo_fault skopeo_classify(const char *message)
{
    /* Each text has a space or a colon, so that no image's name matches it. */
    static const struct {
        const char *text;
        enum skopeo_fault fault;
    } signs[] = {
        {"toomanyrequests: ", SKOPEO_RATE_LIMIT},
        {"too many requests", SKOPEO_RATE_LIMIT},
        {"StatusCode: 429", SKOPEO_RATE_LIMIT},
        {" unauthorized", SKOPEO_UNAUTHORIZED},
        {"(unauthorized)", SKOPEO_UNAUTHORIZED},
        {"authentication required", SKOPEO_UNAUTHORIZED},
        {"invalid username/password", SKOPEO_UNAUTHORIZED},
        {": denied", SKOPEO_UNAUTHORIZED},
        {"resource is denied", SKOPEO_UNAUTHORIZED},
        {"403 (Forbidden)", SKOPEO_UNAUTHORIZED},
        {"403 Forbidden", SKOPEO_UNAUTHORIZED},
        {"not look like a TLS handshake", SKOPEO_PLAIN_HTTP},
        {"HTTP response to HTTPS client", SKOPEO_PLAIN_HTTP},
        {"dial tcp", SKOPEO_UNREACHABLE},
        {"unexpected EOF", SKOPEO_INTERRUPTION},
        {": EOF", SKOPEO_INTERRUPTION},
        {"connection reset", SKOPEO_INTERRUPTION},
        {"broken pipe", SKOPEO_INTERRUPTION},
        {"stream error", SKOPEO_INTERRUPTION},
        {"sent GOAWAY", SKOPEO_INTERRUPTION},
        {" timeout", SKOPEO_INTERRUPTION},
        {"timed out", SKOPEO_INTERRUPTION},
        {"Internal Server Error", SKOPEO_INTERRUPTION},
        {"Bad Gateway", SKOPEO_INTERRUPTION},
        {"Service Unavailable", SKOPEO_INTERRUPTION},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
        if (strcasestr(message, signs[i].text) != NULL) {
            return signs[i].fault;
        }
    }
    return SKOPEO_OTHER;
}

enum fly_status skopeo_no_room(struct fly_error *error)
{
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "cannot be fetched: %s; set $TMPDIR to a directory with free space",
                         strerror(errno));
}
