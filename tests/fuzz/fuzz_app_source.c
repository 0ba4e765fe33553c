/*
 * Bytes as a path, in the first line, and as a variables file that a release keeps or a user edits.
 * No accepted path leaves the project, and keeping the used variables a second time drops nothing.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_source.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_edit(const char *path, const char *text)
{
    json_t *record = json_pack("{s:{s:{s:s},s:{s:b}},s:{s:s}}", "files", ".env", "text", "TAG=1\n",
                               "logs", "directory", true, "variables", "TAG", "3");
    struct fly_error error;

    if (app_source_edit(record, path, text, &error) == FLY_OK) {
        const json_t *file = json_object_get(json_object_get(record, "files"), path);
        FLY_CHECK(strcmp(json_string_value(json_object_get(file, "text")), text) == 0);
        FLY_CHECK(path[0] != '/' && strncmp(path, "../", 3) != 0 && strstr(path, "/../") == NULL &&
                  strcmp(path, "logs") != 0);
    }
    json_decref(record);
}

static void try_variables(const char *text)
{
    json_t *texts = json_pack("{s:s}", "compose.yaml", "image: web:${TAG}");
    json_t *used = app_source_used_variables(text, texts);

    if (used != NULL) { /* the text is UTF-8 */
        json_t *again = app_source_used_variables(json_string_value(used), texts);
        FLY_CHECK(json_string_length(used) <= strlen(text) && json_equal(used, again));
        json_decref(again);
    }
    json_decref(used);
    json_decref(texts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *path = strndup(size > 0 ? (const char *)data : "", size);
    char *text = path;

    FLY_CHECK(path != NULL);
    (void)strsep(&text, "\n");
    if (text != NULL) {
        try_edit(path, text);
        try_variables(text);
    }
    free(path);
    return 0;
}
