#include "proto/model/app/copy_names.h"

#include <stdio.h>
#include <string.h>

#include "proto/model/placement.h"
#include "proto/model/workload.h"

enum { TEXT_SIZE = 3 * FLY_NAME_SIZE + WORKLOAD_PATH_MAX, HASH_DIGITS = 12, HYPHENS_MAX = 16 };

/* Deploys name a volume after the app and a suffix. Tests whether this is the suffix. */
static bool try_suffix(const struct copy_mount *m, const char *volume, const char *suffix,
                       char out[static VOLUME_NAME_SIZE])
{
    char text[FLY_NAME_SIZE + TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%s%s", m->app, suffix);
    volume_name_from(text, out);
    if (strcmp(out, volume) != 0) {
        return false;
    }
    (void)snprintf(text, sizeof text, "%s%s", m->copy, suffix);
    volume_name_from(text, out);
    return true;
}

/* An anonymous volume of a service, or a VOLUME of an image. */
static bool try_mount(const struct copy_mount *m, const char *volume,
                      char out[static VOLUME_NAME_SIZE])
{
    char of_service[TEXT_SIZE];
    char of_process[TEXT_SIZE];

    (void)snprintf(of_service, sizeof of_service, "_%s_%s", m->process, m->path);
    (void)snprintf(of_process, sizeof of_process, "_%s%s", m->process, m->path);
    return try_suffix(m, volume, of_service, out) || try_suffix(m, volume, of_process, out) ||
           try_suffix(m, volume, m->path, out);
}

/* The name of a project's directory or file has hyphens for the slashes of its path, and ends with
 * a hash that confirms a guess. */
static bool try_path(const struct copy_mount *m, const char *volume,
                     char out[static VOLUME_NAME_SIZE])
{
    const char *rest = volume + strlen(m->app);
    char suffix[VOLUME_NAME_SIZE];
    char *hyphens[HYPHENS_MAX];
    size_t count = 0;

    if (strlen(rest) <= HASH_DIGITS + 1) {
        return false;
    }
    (void)snprintf(suffix, sizeof suffix, "%.*s", (int)(strlen(rest) - HASH_DIGITS - 1), rest);
    for (char *at = suffix; *at != '\0' && count < HYPHENS_MAX; at++) {
        hyphens[count] = at;
        count += *at == '-';
    }
    for (unsigned slashes = 1; slashes < 1U << count; slashes++) {
        for (size_t i = 0; i < count; i++) {
            *hyphens[i] = (slashes >> i & 1) != 0 ? '/' : '-';
        }
        if (try_suffix(m, volume, suffix, out)) {
            return true;
        }
    }
    return false;
}

bool copy_name_derive(const struct copy_mount *m, const char *volume,
                      char out[static VOLUME_NAME_SIZE])
{
    const size_t size = strlen(m->app);

    return try_mount(m, volume, out) ||
           (strncmp(volume, m->app, size) == 0 && volume[size] == '_' &&
            (try_path(m, volume, out) || try_suffix(m, volume, volume + size, out)));
}

void copy_name_invent(const char *copy, const char *volume, char out[static VOLUME_NAME_SIZE])
{
    char text[TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%s.%s", copy, volume);
    volume_name_from(text, out);
}
