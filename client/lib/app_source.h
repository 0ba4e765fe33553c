/*
 * app_source - what a release remembers of its source, so that an edge can deploy it again.
 *
 * A repository or an image is known from the workload and its FLYLIGHT_DEPLOY. A Compose project
 * from a directory or an archive has the files that it uses in the main process's
 * ENV_SOURCE_RECORD, which hosts encrypt like a secret and pass to no program:
 *   {"files":{"compose.yaml":{"text":"…"},"logo.png":{"base64":"…"},"logs":{"directory":true}},
 *    "variables":{"TAG":"3"}}
 * A file may also have "executable":true, "secret":true if it is a Compose secret, and
 * "private":[MODE,UID,GID] if other users could not read it. "variables" are those that the project
 * took from the shell. A project whose files cannot be kept has {"cause":"…"} instead.
 */
#ifndef FLY_CLIENT_LIB_APP_SOURCE_H
#define FLY_CLIENT_LIB_APP_SOURCE_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"

enum {
    APP_SOURCE_BYTES_MAX = 120 << 10, /* of the record's JSON */
    APP_SOURCE_VERSION_SIZE = 17,
};

/* The main process of a release. */
struct app_source {
    const Fly__V1__Workload *workload;
    Fly__V1__Variable *const *env;
    size_t env_count;
};

/* Changes with the origin, the branch, the image's name and the kept files, but not with settings.
 */
void app_source_version(const struct app_source *source, char out[static APP_SOURCE_VERSION_SIZE]);
/* The body of GET /v1/apps/{name}/source, which the caller owns. */
json_t *app_source_describe(const struct app_source *source);

/* A variables file with only the definitions that the other `texts` (an object) can refer to,
 * directly or through such definitions. A new string. */
json_t *app_source_used_variables(const char *text, json_t *texts);

/* Whether the path is relative, and has no empty, "." or ".." component. */
bool app_source_path_ok(const char *path);
/* Replaces or adds a file of the record, or removes it if `text` is NULL. A variable from the shell
 * would override the file, so the record loses each variable whose definition the edit changes.
 * Else INVALID_ARGUMENT. */
enum fly_status app_source_edit(json_t *record, const char *path, const char *text,
                                struct fly_error *error);

#endif
