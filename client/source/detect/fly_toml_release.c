/* fly_toml_release - the release_command of fly.toml. It runs, or the file is refused. */
#include <string.h>

#include "client/source/detect/app_parts.h"

static const char key[] = "release_command";

static enum fly_status take(const struct app_file *file, json_t *table, bool allowed)
{
    if (json_object_get(table, key) == NULL) {
        return FLY_OK;
    }
    const unsigned line = toml_line(&file->toml, table, key);
    json_t *value = app_take(table, key);
    const enum fly_status status =
        !allowed ? app_file_refuse(file, line, "%s belongs in the table [deploy]", key)
        : !json_is_string(value)
            ? app_file_refuse(file, line, "%s must be a string, such as \"./migrate up\"", key)
            : app_set_release(file, line, json_string_value(value));
    json_decref(value);
    return status;
}

enum fly_status fly_toml_take_release(const struct app_file *file)
{
    enum fly_status status = take(file, file->toml.root, false);
    const char *name = NULL;
    json_t *table = NULL;

    json_object_foreach(file->toml.root, name, table)
    {
        const bool allowed = strcmp(name, "deploy") == 0 || strcmp(name, "experimental") == 0;
        status = status == FLY_OK ? take(file, table, allowed) : status;
        for (size_t i = 0; i < json_array_size(table) && status == FLY_OK; i++) {
            status = take(file, json_array_get(table, i), allowed);
        }
    }
    return status;
}
