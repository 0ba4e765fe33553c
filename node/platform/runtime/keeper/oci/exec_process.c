#include "node/platform/runtime/keeper/oci/exec_process.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/runtime/guest/helper.h"
#include "node/platform/runtime/keeper/fs/app_share.h"
#include "node/platform/runtime/keeper/fs/volume_links.h"
#include "node/platform/runtime/keeper/oci/bundle.h"
#include "node/platform/runtime/keeper/oci/process.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"
#include "proto/base/start_script.h"

static bool copies(const json_t *request)
{
    return json_is_true(json_object_get(request, "copy"));
}

static bool has_only_strings(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!json_is_string(json_array_get(list, i))) {
            return false;
        }
    }
    return true;
}

const char *exec_process_fault(const struct vm *vm, const json_t *request)
{
    const json_t *command = json_object_get(request, "command");

    if (!copies(request) && (json_array_size(command) == 0 || !has_only_strings(command))) {
        return "command must be a list of strings, starting with the program";
    }
    if (!has_only_strings(json_object_get(request, "env"))) {
        return "env must be a list of strings";
    }
    return fly_json_text(request, "user")[0] != '\0' && vm->layers == NULL
               ? "only an image has several users, and this VM runs no image: omit --user"
               : NULL;
}

static json_t *copy_command(const struct vm *vm)
{
    const json_t *const mounts[] = {vm->volumes, vm->container.host_paths};
    json_t *all = json_pack("[s, s]", process_init_path(vm), HELPER_COPY_OPTION);

    for (size_t k = 0; k < FLY_ARRAY_COUNT(mounts); k++) {
        for (size_t i = 0; i < json_array_size(mounts[k]); i++) {
            (void)json_array_append(all, json_object_get(json_array_get(mounts[k], i), "path"));
        }
    }
    for (struct volume_link link = {0}; volume_links_next(vm, &link);) {
        (void)json_array_append_new(all, json_sprintf(HELPER_KEPT_PREFIX "%s", link.file));
    }
    return all;
}

/* In a deployed directory, a command gets the working directory and the environment that the start
 * script gives the app. A cron command, whose output goes to the log, sets them itself. */
static json_t *command_for(const struct vm *vm, const json_t *request)
{
    size_t size = 0;
    const char *script = json_string_value(json_array_get(vm->command, 2));
    const char *steps = vm->layers == NULL && !json_is_string(json_object_get(request, "log"))
                            ? start_script_environment(script, &size)
                            : NULL;
    const char *directory = fly_json_text(request, "directory");
    json_t *all = steps == NULL ? json_array()
                                : json_pack("[s, s, s+%, s]", "/bin/sh", "-c", START_SCRIPT_PREFIX,
                                            steps, size, "sh");

    if (directory[0] != '\0' || json_array_size(json_object_get(request, "env")) > 0) {
        (void)json_array_append_new(all, json_string(process_init_path(vm)));
        (void)json_array_append_new(all, json_string(HELPER_EXEC_OPTION));
        (void)json_array_append_new(all, json_string(directory));
    }
    json_t *given = json_object_get(request, "command");
    json_t *command = app_share_is_chosen(vm) ? app_share_command(given) : json_incref(given);
    FLY_CHECK(all != NULL && json_array_extend(all, command) == 0);
    json_decref(command);
    return all;
}

static json_t *environment_for(const struct vm *vm, const json_t *request)
{
    json_t *terminal = json_object_get(request, "terminal");
    const json_t *given = json_object_get(request, "env");
    json_t *all = vm->env != NULL ? json_deep_copy(vm->env) : json_object();
    char name[sizeof HELPER_VARIABLE_PREFIX + 24];

    for (size_t i = 0; i < json_array_size(given); i++) {
        (void)snprintf(name, sizeof name, HELPER_VARIABLE_PREFIX "%zu", i);
        (void)json_object_set(all, name, json_array_get(given, i));
    }
    if (json_is_string(terminal)) {
        (void)json_object_set(all, "TERM", terminal);
    }
    return all;
}

char *exec_process_describe(const struct vm *vm, const json_t *request)
{
    const char *user = fly_json_text(request, "user");
    json_t *command = copies(request) ? copy_command(vm) : command_for(vm, request);
    json_t *environment = environment_for(vm, request);
    json_t *file_access = json_pack("[s, s]", "CAP_CHOWN", "CAP_DAC_OVERRIDE");
    struct vm changed = *vm;

    changed.env = environment;
    changed.user = user[0] != '\0' ? user : copies(request) ? "0:0" : vm->user;
    if (copies(request) && vm->container.capabilities != NULL) { /* it may have dropped them */
        changed.container.capabilities = file_access;
    }
    char *text = bundle_process(&changed, command);
    json_decref(file_access);
    json_decref(environment);
    json_decref(command);
    return text;
}
