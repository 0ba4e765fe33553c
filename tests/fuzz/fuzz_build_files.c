/* Bytes as an ignore file whose first line is a path, as a Dockerfile, as a version range
 * and as a page. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/deploy/rollout/page_signs.h"
#include "client/source/dockerfile/bases.h"
#include "client/source/dockerfile/cache_keys.h"
#include "client/source/dockerfile/features.h"
#include "client/source/dockerfile/late_volumes.h"
#include "client/source/dockerfile/mount_targets.h"
#include "client/source/files/ignore.h"
#include "client/source/runtime/needs.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A range that is accepted must lead to a tag. */
static void try_range(const char *text)
{
    static struct version_needs needs;
    struct version_need need = {.syntax = (enum version_syntax)(strlen(text) % 3)};
    char tag[VERSION_TAG_SIZE];

    needs.series = runtimes[APP_NODE].series;
    needs.count = 0;
    (void)snprintf(need.range, sizeof need.range, "%s", text);
    (void)version_needs_add(&needs, &need);
    (void)version_needs_unmet(&needs, text);
    version_needs_choose(&needs, text, tag);
    FLY_CHECK(tag[0] != '\0' && tag[strspn(tag, "0123456789.")] == '\0');
}

static void try_documents(const char *text)
{
    struct page_signs signs;

    page_signs_read(text, &signs);
    FLY_CHECK(signs.file_count <= PAGE_FILES_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size > 0 ? (const char *)data : "", size);
    struct dockerfile_feature feature;
    struct fly_error error = {0};
    struct ignore ignore = {0};

    FLY_CHECK(text != NULL);
    try_range(text);
    try_documents(text);
    FLY_CHECK(!dockerfile_find_unsupported(text, 128, &feature) || feature.line >= 1);
    free(late_volumes_adapt(strdup(text), 128, NULL));
    free(mount_targets_resolve(text, &feature));
    free(dockerfile_add_cache_keys(text, "", NULL));
    json_decref(dockerfile_list_bases(text, NULL, NULL, "amd64"));
    char *end = strchr(text, '\n');
    if (end != NULL && ignore_add(&ignore, end + 1, &error) == FLY_OK) {
        *end = '\0';
        const bool excluded = ignore_excludes(&ignore, text);
        char *slash = strrchr(text, '/');
        if (slash != NULL && !excluded && end - text < 1000) { /* a walk must reach the file */
            *slash = '\0';
            FLY_CHECK(!ignore_excludes(&ignore, text) || ignore_may_include(&ignore, text));
        }
    }
    ignore_fini(&ignore);
    free(text);
    return 0;
}
