#include <jansson.h>
#include <string.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/service_file.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"
#include "proto/base/start_script.h"
#include "proto/model/cluster_version.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/container/untracked.h"
#include "proto/model/mounts.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/workload.h"

/* --- vm.json --- */

static json_t *encode_command(const struct agent_config *config, const Fly__V1__Workload *w)
{
    json_t *list = json_array();

    if (w->useless != 0) {
        (void)json_array_append_new(list, json_sprintf("/app%s", strrchr(config->useless, '/')));
    }
    if (workload_is_site(w)) {
        (void)json_array_append_new(list, json_string("/run/flysite"));
    }
    for (size_t i = 0; i < w->n_command; i++) {
        (void)json_array_append_new(list, json_string(w->command[i]));
    }
    return list;
}

/* On a host with an IPv6 address, a program that listens only on IPv4 cannot tell the proxy from
 * other callers. Such a program sees no caller with this address, and so trusts none. */
static json_t *proxy_address(const char *bind)
{
    const uint32_t address = proxy_path_web_caller(bind);
    char text[PRIVATE_TEXT_SIZE];

    return json_string(address != 0 ? private_format(address, text) : bind);
}

/* The digest does not describe the files of a volume that covers the whole site. */
static void add_site_digest(json_t *env, const Fly__V1__Workload *w)
{
    char digest[2 * FLY_WORKLOAD_SIZE + 1];

    for (size_t i = 0; i < w->n_volumes; i++) {
        if (start_script_path_is(w->volumes[i]->path, "/app")) {
            return;
        }
    }
    fly_hex_encode(w->folder.data, w->folder.len, digest);
    (void)json_object_set_new(env, "FLY_SITE_DIGEST", json_string(digest));
}

/* What a program may want to know of where it runs, and then the user's own: they win. */
static json_t *encode_env(const struct agent_config *config, const char *id, const char *name,
                          const Fly__V1__Workload *w)
{
    json_t *env = json_pack("{s:s*, s:s*, s:s, s:s}", "FLY_REGION", config->region, "FLY_MACHINE",
                            config->machine, "FLY_VM", id, "FLY_NAME", name);

    if (w->port != 0 && (w->container == NULL || w->container->port_variable)) {
        (void)json_object_set_new(env, "PORT", json_sprintf("%u", w->port));
    }
    if (w->stop_signal != 0) { /* for flyinit */
        (void)json_object_set_new(env, "FLY_STOP_SIGNAL", json_sprintf("%u", w->stop_signal));
    }
    if (w->signals_main) { /* likewise */
        (void)json_object_set_new(env, "FLY_STOP_MAIN", json_string("1"));
    }
    if (workload_is_site(w)) {
        add_site_digest(env, w);
    }
    if (w->port != 0 && config->bind != NULL) {
        (void)json_object_set_new(env, "FLY_PROXY", proxy_address(config->bind));
    }
    if (w->release != NULL) {
        (void)json_object_set_new(env, "FLY_RELEASE", json_sprintf("%u", w->release->number));
    }
    if (w->release != NULL && w->release->commit[0] != '\0') {
        (void)json_object_set_new(env, "FLY_COMMIT", json_string(w->release->commit));
    }
    for (size_t i = 0; i < w->n_env; i++) {
        (void)json_object_set_new(env, w->env[i]->name, json_string(w->env[i]->value));
    }
    return env;
}

static const char *restart_name(Fly__V1__Restart restart)
{
    return restart == FLY__V1__RESTART__RESTART_ALWAYS ? "always"
           : restart == FLY__V1__RESTART__RESTART_NO   ? "no"
                                                       : "on-failure";
}

static json_t *encode_image(const char *dir, const Fly__V1__Image *image)
{
    json_t *layers = json_array();
    char digest[2 * FLY_WORKLOAD_SIZE + 1];

    for (size_t i = 0; i < image->n_layers; i++) {
        fly_hex_encode(image->layers[i]->digest.data, image->layers[i]->digest.len, digest);
        (void)json_array_append_new(layers, json_sprintf("%s/images/layers/%s", dir, digest));
    }
    return json_pack("{s:o, s:s, s:s}", "layers", layers, "user", image->user, "folder",
                     image->folder);
}

static json_t *encode_links(const Fly__V1__Workload *w)
{
    json_t *links = json_array();

    for (size_t i = 0; i < w->n_links; i++) {
        (void)json_array_append_new(links,
                                    json_pack("{s:s, s:I, s:s*}", "name", w->links[i]->name, "port",
                                              (json_int_t)w->links[i]->port, "owner",
                                              w->release == NULL && w->links[i]->owner[0] != '\0'
                                                  ? w->links[i]->owner
                                                  : NULL));
    }
    return links;
}

static json_t *encode_strings(char *const *strings, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, json_string(strings[i]));
    }
    return list;
}

static json_t *encode_check(const Fly__V1__HealthSettings *s)
{
    return json_pack("{s:o, s:o, s:i, s:i, s:i, s:i, s:i, s:b}", "command",
                     encode_strings(s->command, s->n_command), "headers",
                     encode_strings(s->headers, s->n_headers), "interval_ms", (int)s->interval_ms,
                     "timeout_ms", (int)s->timeout_ms, "start_period_ms", (int)s->start_period_ms,
                     "retries", (int)s->retries, "restart_after_ms", (int)s->restart_after_ms,
                     "no_restart", s->no_restart);
}

static void add_network(json_t *all, const struct agent_vm *vm, const Fly__V1__Workload *w)
{
    char text[PRIVATE_TEXT_SIZE];

    if (w->n_links > 0) {
        (void)json_object_set_new(all, "links", encode_links(w));
    }
    if (w->open) {
        (void)json_object_set_new(all, "open", json_true());
    }
    if (w->subnet != 0) {
        (void)json_object_set_new(all, "address",
                                  json_string(private_format(private_address(vm->id), text)));
    }
}

static void add_stop(json_t *all, const Fly__V1__Workload *w)
{
    const Fly__V1__Container *c = w->container;

    if (w->stop_timeout_ms != 0) {
        (void)json_object_set_new(all, "stop_timeout_ms", json_integer(w->stop_timeout_ms));
    }
    if (w->stop_first || w->n_volumes > 0 || (c != NULL && c->n_host_paths + c->n_devices > 0)) {
        (void)json_object_set_new(all, "exclusive", json_true());
    }
}

static void add_disposable(json_t *all, const Fly__V1__Workload *w, size_t directories)
{
    if (w->tmp_on_disk) {
        (void)json_object_set_new(all, "tmp_on_disk", json_true());
    }
    if (w->n_disposable == 0) {
        return;
    }
    json_t *paths = json_array();
    for (size_t i = 0; i < w->n_disposable; i++) {
        (void)json_array_append_new(paths, json_string(w->disposable[i]));
    }
    (void)json_object_set_new(all, "disposable", paths);
    if (directories > 0) {
        (void)json_object_set_new(
            all, "directories",
            encode_strings(w->disposable + w->n_disposable - directories, directories));
    }
}

static void add_untracked(json_t *all, const Fly__V1__Workload *w)
{
    char hex[2 * UNTRACKED_BYTES_MAX + 1];

    if (w->release != NULL && w->n_volumes > 0 && w->release->untracked.len > 0 &&
        w->release->untracked.len <= UNTRACKED_BYTES_MAX) {
        fly_hex_encode(w->release->untracked.data, w->release->untracked.len, hex);
        (void)json_object_set_new(all, "untracked", json_string(hex));
    }
}

static const char *unless_empty(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

char *vm_file_encode(const struct agent_config *config, const char *dir, const struct agent_vm *vm,
                     const Fly__V1__Workload *w, const struct vm_file *file)
{
    char id[VMID_TEXT_SIZE];
    char digest[2 * FLY_WORKLOAD_SIZE + 1];
    char folder[PATH_MAX + sizeof digest + 16];

    vmid_format(vm->id, id);
    json_t *all = json_pack(
        "{s:s, s:s, s:I, s:I, s:I, s:o, s:o, s:I, s:I, s:s, s:s, s:I, s:I, s:I, s:b, s:I}", "id",
        id, "name", vm->name, "cores", (json_int_t)vm->cores, "memory_bytes",
        (json_int_t)vm->memory_bytes, "disk_bytes", (json_int_t)workload_disk(w), "command",
        encode_command(config, w), "env", encode_env(config, id, vm->name, w), "port",
        (json_int_t)w->port, "host_port", (json_int_t)file->host_port, "health", workload_health(w),
        "restart", restart_name(w->restart), "turn", (json_int_t)vm->turn, "ids",
        (json_int_t)file->ids, "restarts", (json_int_t)file->restarts, "remove", (int)file->remove,
        "ttl_s", (json_int_t)file->ttl_s);
    FLY_CHECK(all != NULL);
    if (reservation_is_partial(vm->reservation)) {
        (void)json_object_set_new(all, "reserved",
                                  json_pack("{s:I, s:I}", "millicores",
                                            (json_int_t)vm->reservation.millicores, "memory_bytes",
                                            (json_int_t)vm->reservation.memory_bytes));
    }
    (void)json_object_update_new(all,
                                 json_pack("{s:s*, s:s*, s:O*}", "bind", config->bind, "runtime",
                                           config->runtime, "container", file->container));
    (void)json_object_update_new(all,
                                 json_pack("{s:s*, s:s*}", "env_file", unless_empty(file->env_file),
                                           "ids_shared_by", unless_empty(file->ids_shared_by)));
    if (w->image != NULL) {
        (void)json_object_set_new(all, "image", encode_image(dir, w->image));
    }
    (void)json_object_update_new(all,
                                 json_pack("{s:s*}", "builds_for", w->builder ? w->owner : NULL));
    if (w->n_volumes + w->n_files > 0 || w->builder) {
        (void)json_object_set_new(all, "volumes", volumes_encode(dir, w));
    }
    if (vm->lease_ms != 0) {
        (void)json_object_set_new(all, "lease_ms", json_integer(vm->lease_ms));
    }
    add_stop(all, w);
    if (w->sleep_ms != 0) {
        (void)json_object_update_new(
            all, json_pack("{s:I, s:b}", "sleep_ms", (json_int_t)w->sleep_ms, "asleep",
                           vm->seen.reason == FLY__V1__VM_REASON__VM_REASON_SLEEPING));
    }
    if (w->check != NULL) {
        (void)json_object_set_new(all, "check", encode_check(w->check));
    }
    if (w->finds_port) {
        (void)json_object_set_new(all, "finds_port", json_true());
    }
    if (w->useless != 0) {
        const char *end = strrchr(config->useless, '/');
        (void)json_object_set_new(all, "folder",
                                  json_stringn(config->useless, (size_t)(end - config->useless)));
    } else if (w->folder.len != 0 && !mounts_use_folder(w)) {
        fly_hex_encode(w->folder.data, w->folder.len, digest);
        (void)snprintf(folder, sizeof folder, "%s/folders/%s", dir, digest);
        (void)json_object_set_new(all, "folder", json_string(folder));
    }
    (void)json_object_set_new(all, "app",
                              w->release != NULL ? json_sprintf("%s/%s", w->owner, w->release->app)
                                                 : json_string(""));
    service_file_add(all, w);
    add_disposable(all, w, file->directories);
    add_untracked(all, w);
    add_network(all, vm, w);
    char *text = json_dumps(all, JSON_INDENT(1));
    json_decref(all);
    FLY_CHECK(text != NULL);
    return text;
}

void vm_file_decode(const char *text, struct vm_file *out)
{
    json_int_t turn = 0;
    json_int_t restarts = 0;
    json_int_t port = 0;
    json_int_t ids = 0;
    json_int_t ttl = 0;
    int remove = 0;
    const char *restart = "";
    json_t *all = json_loads(text, 0, NULL);

    *out = (struct vm_file){.ids = 0};
    if (json_unpack(all, "{s:I, s:I, s:I, s:I, s:s, s:b, s:I}", "turn", &turn, "ids", &ids,
                    "host_port", &port, "restarts", &restarts, "restart", &restart, "remove",
                    &remove, "ttl_s", &ttl) == 0) {
        *out = (struct vm_file){.turn = (uint32_t)turn,
                                .restarts = (uint32_t)restarts,
                                .host_port = (uint16_t)port,
                                .obeys_lan_limit = json_object_get(all, "app") != NULL,
                                .ids = (uint32_t)ids,
                                .once = strcmp(restart, "no") == 0,
                                .dependent = json_is_true(json_object_get(all, "dependent")),
                                .remove = remove != 0,
                                .ttl_s = (uint32_t)ttl};
        const char *app = json_string_value(json_object_get(all, "ids_shared_by"));
        (void)fly_copy_string(out->ids_shared_by, sizeof out->ids_shared_by,
                              app != NULL ? app : "");
        const char *user = json_string_value(json_object_get(all, "builds_for"));
        (void)fly_copy_string(out->builds_for, sizeof out->builds_for, user != NULL ? user : "");
    }
    json_decref(all);
}

/* --- state.json --- */

static enum vm_state state_parse(const char *name)
{
    static const struct {
        enum life_state from;
        enum vm_state to;
    } states[] = {
        {LIFE_CREATING, VM_CREATING}, {LIFE_STARTED, VM_STARTED}, {LIFE_STOPPING, VM_STOPPING},
        {LIFE_STOPPED, VM_STOPPED},   {LIFE_FAILED, VM_FAILED},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(states); i++) {
        if (strcmp(name, life_state_name(states[i].from)) == 0) {
            return states[i].to;
        }
    }
    return VM_CREATING;
}

/* `name` is NULL in a state.json from before 0.16.0. */
static Fly__V1__VmReason find_limit(const char *name, const char *reason)
{
    static const Fly__V1__VmReason reasons[] = {
        [LIMIT_PROCESSES] = FLY__V1__VM_REASON__VM_REASON_PROCESSES,
        [LIMIT_DISK] = FLY__V1__VM_REASON__VM_REASON_DISK,
        [LIMIT_READ_ONLY] = FLY__V1__VM_REASON__VM_REASON_VOLUME_READ_ONLY,
        [LIMIT_MEMORY] = FLY__V1__VM_REASON__VM_REASON_MEMORY,
    };

    if (name == NULL) {
        return compat_keeper_limit(reason);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(reasons); i++) {
        if (strcmp(name, state_limit_name((enum life_limit)i)) == 0) {
            return reasons[i];
        }
    }
    return FLY__V1__VM_REASON__VM_REASON_NONE;
}

static uint8_t find_reason(const struct agent_folder *f, const json_t *state, bool ended)
{
    const Fly__V1__VmReason limit =
        find_limit(json_string_value(json_object_get(state, "limit")), f->text);

    if (limit != FLY__V1__VM_REASON__VM_REASON_NONE) {
        return (uint8_t)limit;
    }
    if (f->state == VM_FAILED && !ended) {
        return FLY__V1__VM_REASON__VM_REASON_RUNTIME;
    }
    if (f->state == VM_STARTED && !f->seen.healthy) {
        return FLY__V1__VM_REASON__VM_REASON_UNHEALTHY;
    }
    return FLY__V1__VM_REASON__VM_REASON_NONE;
}

static void read_keeper(const json_t *state, struct agent_folder *out)
{
    const char *release = fly_json_text(state, "release");

    out->keeper_release = software_parse(release);
    out->outdated = strcmp(release, FLY_VERSION) != 0;
}

bool vm_state_decode(const char *text, const struct vm_file *file, const char *boot_id,
                     struct agent_folder *out)
{
    json_int_t turn = 0;
    json_int_t restarts = 0;
    json_int_t code = -1;
    json_int_t signal = 0;
    int healthy = 0;
    const char *state = NULL;
    const char *reason = "";
    const char *boot = "";
    json_t *all = json_loads(text, 0, NULL);
    bool ok = json_unpack(all, "{s:I, s:s, s:b, s:I, s?I, s?I, s:s, s:s}", "turn", &turn, "state",
                          &state, "healthy", &healthy, "restarts", &restarts, "exit_code", &code,
                          "signal", &signal, "reason", &reason, "boot_id", &boot) == 0;

    if (ok) {
        out->turn = (uint32_t)turn;
        out->state = state_parse(state);
        read_keeper(all, out);
        out->past = strcmp(boot, boot_id) != 0;
        out->seen = (struct vm_seen){.restarts = (uint32_t)restarts +
                                                 (out->turn == file->turn ? file->restarts : 0),
                                     .port = file->host_port,
                                     .exit_code = (uint8_t)(code > 0 ? code : 0),
                                     .signal = (uint8_t)signal,
                                     .healthy = healthy != 0};
        (void)fly_copy_string(out->text, sizeof out->text, reason);
        out->seen.reason = find_reason(out, all, code >= 0 || signal != 0);
        if (out->seen.reason == FLY__V1__VM_REASON__VM_REASON_NONE &&
            json_is_true(json_object_get(all, "refused"))) {
            out->seen.reason = FLY__V1__VM_REASON__VM_REASON_RUNTIME;
        }
        if (out->seen.reason == FLY__V1__VM_REASON__VM_REASON_NONE &&
            json_is_true(json_object_get(all, "child_killed"))) {
            out->seen.reason = FLY__V1__VM_REASON__VM_REASON_CHILD_MEMORY;
        }
        if (out->seen.reason == FLY__V1__VM_REASON__VM_REASON_NONE &&
            json_is_true(json_object_get(all, "evicted"))) {
            out->seen.reason = FLY__V1__VM_REASON__VM_REASON_HOST_MEMORY;
        }
        if (out->seen.reason == FLY__V1__VM_REASON__VM_REASON_NONE &&
            json_is_true(json_object_get(all, "over_memory"))) {
            out->seen.reason = FLY__V1__VM_REASON__VM_REASON_MEMORY;
        }
        if (json_is_true(json_object_get(all, "checking"))) {
            out->seen.reason = FLY__V1__VM_REASON__VM_REASON_CHECKING;
        } else if (json_is_true(json_object_get(all, "overdue"))) {
            out->seen.reason = FLY__V1__VM_REASON__VM_REASON_UNHEALTHY;
        }
        if (out->state == VM_STARTED && json_is_true(json_object_get(all, "sleeping"))) {
            out->seen.reason = FLY__V1__VM_REASON__VM_REASON_SLEEPING;
        }
    }
    json_decref(all);
    return ok;
}
