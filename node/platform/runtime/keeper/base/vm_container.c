#include "node/platform/runtime/keeper/base/vm_container.h"

#include <stdint.h>
#include <string.h>

/* `needle`: what each string must contain. */
static bool strings_ok(const json_t *list, const char *needle)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        if (text == NULL || strstr(text, needle) == NULL) {
            return false;
        }
    }
    return list == NULL || json_is_array(list);
}

static bool mounts_ok(const json_t *list, const char *other_member)
{
    const char *path = NULL;
    const char *other = NULL;

    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_unpack(json_array_get(list, i), "{s:s, s:s}", "path", &path, other_member,
                        &other) != 0 ||
            path[0] != '/') {
            return false;
        }
    }
    return list == NULL || json_is_array(list);
}

static bool is_set(const json_t *json, const char *name)
{
    return json_is_true(json_object_get(json, name));
}

enum fly_status vm_container_unpack(json_t *json, struct vm_container *out, struct fly_error *error)
{
    json_error_t wrong;

    *out = (struct vm_container){
        .given = json != NULL,
        .pid1 = is_set(json, "pid1"),
        .read_only = is_set(json, "read_only"),
        .no_new_privileges = json == NULL || is_set(json, "no_new_privileges"),
        .tty = is_set(json, "tty"),
        .stdin_open = is_set(json, "stdin_open"),
        .port_variable = json == NULL || is_set(json, "port_variable"),
        .privileged = is_set(json, "privileged"),
        .host_network = is_set(json, "host_network"),
        .joins_network = is_set(json, "joins_network"),
        .host_ids = is_set(json, "host_ids"),
        .limit_millicores = (uint32_t)json_integer_value(json_object_get(json, "limit_millicores")),
        .dns = json_object_get(json, "dns"),
        .dns_search = json_object_get(json, "dns_search"),
        .dns_options = json_object_get(json, "dns_options"),
        .hostname = ""};
    if (json != NULL &&
        json_unpack_ex(json, &wrong, 0, "{s?s, s?I, s?I, s?o, s?o, s?o, s?o, s?o, s?o, s?o, s?o}",
                       "hostname", &out->hostname, "shm_bytes", &out->shm_bytes, "pids_limit",
                       &out->pids_limit, "capabilities", &out->capabilities, "groups", &out->groups,
                       "tmpfs", &out->tmpfs, "ulimits", &out->ulimits, "sysctls", &out->sysctls,
                       "extra_hosts", &out->extra_hosts, "host_paths", &out->host_paths, "devices",
                       &out->devices) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "container: %s", wrong.text);
    }
    if (out->shm_bytes < 0 || out->pids_limit < 0 || out->pids_limit > INT32_MAX ||
        !strings_ok(out->capabilities, "CAP_") || !strings_ok(out->groups, "") ||
        !strings_ok(out->sysctls, "=") || !strings_ok(out->extra_hosts, "=") ||
        !strings_ok(out->dns, "") || !strings_ok(out->dns_search, "") ||
        !strings_ok(out->dns_options, "") || !mounts_ok(out->tmpfs, "options") ||
        !mounts_ok(out->host_paths, "source") || !mounts_ok(out->devices, "source")) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "container has an invalid list or number");
    }
    return FLY_OK;
}
