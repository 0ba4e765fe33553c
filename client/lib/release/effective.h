/*
 * effective - finds the value that each setting has in a live release, and where it came from.
 * The dashboard and `flyrpc apps settings` both show this, so neither needs the app's source. Pure.
 *
 * A value comes from the release's record if an option gave it, and otherwise from the workload.
 * Options and files leave the same trace for a size or a region, and a build setting leaves none.
 * A deploy therefore keeps what the files state about these in the record's member "stated":
 *   {"app":{"region":"SIN","runtime":"image"},"sizes":{"web":{"count":2,"memory_bytes":256000000}}}
 * A size may also have "millicores", and "default_bytes" for a memory limit that nobody chose.
 * "wishes" has the flags of the whole app, and the keys of "mounts" are the paths of volumes.
 */
#ifndef FLY_CLIENT_LIB_RELEASE_EFFECTIVE_H
#define FLY_CLIENT_LIB_RELEASE_EFFECTIVE_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

#define EFFECTIVE_STATED "stated"

/* The defaults of deploys and hosts, which are above this library. Assertions keep them equal. */
enum {
    EFFECTIVE_PORT = 8080,
    EFFECTIVE_STOP_TIMEOUT_MS = 10000,
    EFFECTIVE_CHECK_INTERVAL_MS = 5000,
    EFFECTIVE_CHECK_TIMEOUT_MS = 5000,
    EFFECTIVE_COMMAND_TIMEOUT_MS = 30000,
    EFFECTIVE_CHECK_RETRIES = 3,
    EFFECTIVE_RESTART_MS = 30000,
    EFFECTIVE_RESTART_STATEFUL_MS = 300000,
};

struct effective_input {
    const Fly__V1__AppRelease *release;
    const Fly__V1__AppProcess *process; /* one of the release's */
    const Fly__V1__Workload *workload;
    const json_t *record;  /* client/deploy/kept/record.h; NULL: the release has none */
    const json_t *options; /* the kept ones; a null hides a value */
    const char *command;   /* these two are as a user wrote them; NULL hides them */
    const char *check_command;
    const json_t *secret_names;
    const Fly__V1__AppProtection *protection; /* may be NULL */
    bool is_public;
};

/* An array of {"name", "value", "source"}, which the caller owns. A hidden value is null. The
 * source is "option", "file" or "default", or null if the release does not record it. */
json_t *effective_settings(const struct effective_input *in);

#endif
