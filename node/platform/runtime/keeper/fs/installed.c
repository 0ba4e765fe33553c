#include "node/platform/runtime/keeper/fs/installed.h"

#include <string.h>

#include "proto/base/start_script.h"

#define FIRST_STEP "cd $fly_to/app"
#define LAST_STEP " && echo \"$FLY_VM\" >$d/vm"
#define LIST "$d" START_SCRIPT_INSTALLED

static bool has_volume_at_home(const struct vm *vm)
{
    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        const json_t *path = json_object_get(json_array_get(vm->volumes, i), "path");
        if (start_script_path_is(json_string_value(path), "/data")) {
            return true;
        }
    }
    return false;
}

json_t *installed_add_listing(const struct vm *vm, const char *script)
{
    const char *last = start_script_is(script) ? strstr(script, LAST_STEP) : NULL;

    if (last == NULL) {
        return NULL;
    }
    const int size = (int)(last - script);
    const bool copies = strncmp(script, start_script_copy, strlen(start_script_copy)) == 0;
    if (!copies && strstr(script, FIRST_STEP LAST_STEP) != NULL) { /* it installs nothing */
        return json_sprintf("%.*s && { true >" LIST " || true; }%s", size, script, last);
    }
    return json_sprintf("%.*s && { find $fly_to $fly_to/app%s -xdev -type f -printf "
                        "'%%s %%T@ %%f\\0' >" LIST " 2>/dev/null || true; }%s",
                        size, script, has_volume_at_home(vm) ? "" : " /data", last);
}
