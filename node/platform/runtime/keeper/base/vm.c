#include "node/platform/runtime/keeper/base/vm.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/private_subnet.h"

#define VM_MEMORY_MIN UINT64_C(1000000)
#define VM_MEMORY_MAX UINT64_C(64000000000000)
#define VM_DISK_MIN UINT64_C(10000000)
#define VM_DISK_MAX UINT64_C(10000000000000)

/* The numbers as JSON has them, until they are known to fit. */
struct numbers {
    json_int_t cores;
    json_int_t memory;
    json_int_t processes;
    json_int_t port;
    json_int_t host_port;
    json_int_t disk;
    json_int_t turn;
    json_int_t ids;
};

static bool all_strings(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!json_is_string(json_array_get(list, i))) {
            return false;
        }
    }
    return json_is_array(list);
}

static bool env_ok(json_t *env)
{
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(env, name, value)
    {
        if (name[0] == '\0' || strchr(name, '=') != NULL || !json_is_string(value)) {
            return false;
        }
    }
    return env == NULL || json_is_object(env);
}

/* A list of objects that have this text, which begins so, and nothing of a wrong kind; or none. */
static bool all_have(const json_t *list, const char *name, const char *begin)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_object_get(json_array_get(list, i), name));
        if (text == NULL || strncmp(text, begin, strlen(begin)) != 0) {
            return false;
        }
    }
    return list == NULL || json_is_array(list);
}

static bool ports_ok(const json_t *links)
{
    for (size_t i = 0; i < json_array_size(links); i++) {
        json_int_t port = json_integer_value(json_object_get(json_array_get(links, i), "port"));
        if (port < 0 || port > UINT16_MAX) {
            return false;
        }
    }
    return json_array_size(links) <= VM_LINKS_MAX;
}

static bool address_ok(const char *text)
{
    uint8_t address[16];

    return inet_pton(AF_INET, text, address) == 1 || inet_pton(AF_INET6, text, address) == 1;
}

static bool restart_parse(const char *text, enum life_policy *out)
{
    static const char *const names[] = {
        [LIFE_NEVER] = "no",
        [LIFE_ON_FAILURE] = "on-failure",
        [LIFE_ALWAYS] = "always",
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (strcmp(text, names[i]) == 0) {
            *out = (enum life_policy)i;
            return true;
        }
    }
    return false;
}

static bool within(json_int_t value, uint64_t from, uint64_t to)
{
    return value >= 0 && (uint64_t)value >= from && (uint64_t)value <= to;
}

/* The first thing that is wrong, or NULL. */
static const char *find_fault(struct vm *vm, const struct numbers *n, const char *restart)
{
    const struct {
        bool ok;
        const char *rule;
    } rules[] = {
        {fly_name_ok(vm->id), "id must be at most 63 characters from a-z, 0-9 and -"},
        {fly_name_ok(vm->name), "name must be at most 63 characters from a-z, 0-9 and -"},
        {within(n->cores, 1, VM_CORES_MAX), "cores must be 1 to 1024"},
        {within(n->memory, VM_MEMORY_MIN, VM_MEMORY_MAX), "memory_bytes must be 1 MB to 64 TB"},
        {within(n->processes, 1, INT32_MAX), "processes_max must be at least 1"},
        {all_strings(vm->command) && json_array_size(vm->command) > 0,
         "command must be a list of strings, starting with the program"},
        {env_ok((json_t *)vm->env), "env must have string values, and non-empty names without ="},
        {within(n->port, 0, UINT16_MAX), "port must be 1 to 65535"},
        {within(n->host_port, 0, UINT16_MAX), "host_port must be 1 to 65535"},
        {n->host_port == 0 || n->port != 0,
         "host_port needs port: the port that the program listens on"},
        {address_ok(vm->bind), "bind must be an IP address"},
        {strcmp(vm->health, "none") == 0 || strcmp(vm->health, "tcp") == 0 ||
             strcmp(vm->health, "any") == 0 ||
             (vm->health[0] == '/' && strcspn(vm->health, " \r\n") == strlen(vm->health)),
         "health must be none, tcp, any, or a path for HTTP such as /health"},
        {strcmp(vm->health, "none") == 0 || n->port != 0, "health needs port: the port to check"},
        {restart_parse(restart, &vm->restart), "restart must be no, on-failure or always"},
        {vm->folder == NULL || vm->folder[0] == '/', "folder must be an absolute path"},
        {vm->layers == NULL || (all_strings(vm->layers) && json_array_size(vm->layers) > 0),
         "image must have layers, a list of paths"},
        {all_have(vm->volumes, "source", "/") && all_have(vm->volumes, "path", "/"),
         "volumes must have source and path, both absolute"},
        {all_have(vm->links, "name", "") && ports_ok(vm->links),
         "links must have a name and a valid port, and at most 1024 entries"},
        {vm->env_file == NULL || vm->env_file[0] == '/', "env_file must be an absolute path"},
        {n->disk == 0 || within(n->disk, VM_DISK_MIN, VM_DISK_MAX),
         "disk_bytes must be 10 MB to 10 TB"},
        {within(n->turn, 0, UINT32_MAX), "turn must be a 32-bit number"},
        {within(n->ids, VM_IDS, UINT32_MAX - VM_IDS),
         "ids must be the first of 65536 unused user ids"},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(rules); i++) {
        if (!rules[i].ok) {
            return rules[i].rule;
        }
    }
    return NULL;
}

static enum fly_status unpack_check(struct vm *vm, struct fly_error *error)
{
    struct vm_check *c = &vm->check;
    struct health_policy *p = &c->policy;
    int no_restart = 0;

    if (json_unpack(vm->json, "{s?{s?o, s?o, s?i, s?i, s?i, s?i, s?i, s?b}}", "check", "command",
                    &c->command, "headers", &c->headers, "interval_ms", &c->interval_ms,
                    "timeout_ms", &c->timeout_ms, "start_period_ms", &p->start_period_ms, "retries",
                    &p->retries, "restart_after_ms", &p->restart_after_ms, "no_restart",
                    &no_restart) != 0 ||
        (c->command != NULL && !all_strings(c->command)) ||
        (c->headers != NULL && !all_strings(c->headers)) || c->interval_ms < 0 ||
        c->timeout_ms < 0 || p->start_period_ms < 0 || p->retries < 0 || p->restart_after_ms < 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "check must have lists of strings, and numbers that are not negative");
    }
    p->no_restart = no_restart != 0;
    const json_t *first = json_array_get(vm->volumes, 0); /* file mounts follow the volumes */
    p->stateful = first != NULL && json_object_get(first, "project") == NULL;
    return FLY_OK;
}

static enum fly_status unpack_container(struct vm *vm, struct fly_error *error)
{
    struct vm_container *c = &vm->container;
    json_t *json = json_object_get(vm->json, "container");

    if (json != NULL && vm->layers == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "container needs image");
    }
    const enum fly_status status = vm_container_unpack(json, c, error);
    c->hostname = c->hostname[0] != '\0' ? c->hostname : vm->name;
    vm->processes_max = c->pids_limit > 0 ? (uint32_t)c->pids_limit : vm->processes_max;
    vm->ids = c->host_ids ? 0 : vm->ids;
    vm->out = vm->out && !vm_container_borrows_network(c);
    vm->builder = json == NULL && json_object_get(vm->json, "builds_for") != NULL;
    c->no_new_privileges = c->no_new_privileges && !vm->builder; /* a RUN step may use sudo */
    return status;
}

static enum fly_status unpack_address(struct vm *vm, struct fly_error *error)
{
    const json_t *text = json_object_get(vm->json, "address");
    struct in_addr address;

    if (text == NULL) {
        return FLY_OK;
    }
    if (!json_is_string(text) || inet_pton(AF_INET, json_string_value(text), &address) != 1 ||
        !private_contains(ntohl(address.s_addr)) || vm->container.host_network) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "address must be in " PRIVATE_SUBNET_TEXT ", without host_network");
    }
    vm->address = ntohl(address.s_addr);
    vm->private_localhost = json_object_get(vm->json, "service") != NULL;
    return FLY_OK;
}

static enum fly_status unpack(struct vm *vm, struct fly_error *error)
{
    struct numbers n = {.processes = VM_PROCESSES};
    const char *restart = "on-failure";
    json_error_t wrong;
    int out = 1;
    int open = 0;

    vm->bind = "0.0.0.0";
    vm->health = "none";
    vm->runtime = "crun";
    vm->user = vm->image_start = "";
    if (json_unpack_ex(vm->json, &wrong, 0,
                       "{s:s, s?s, s:I, s:I, s?I, s:o, s?o, s?I, s?I, s?s, s?s, s?s, s?s, s?I, "
                       "s?I, s:I, s?s, s?b, s?s, s?{s:o, s?s, s?s}, s?o, s?o, s?b}",
                       "id", &vm->id, "name", &vm->name, "cores", &n.cores, "memory_bytes",
                       &n.memory, "processes_max", &n.processes, "command", &vm->command, "env",
                       &vm->env, "port", &n.port, "host_port", &n.host_port, "bind", &vm->bind,
                       "health", &vm->health, "restart", &restart, "folder", &vm->folder,
                       "disk_bytes", &n.disk, "turn", &n.turn, "ids", &n.ids, "runtime",
                       &vm->runtime, "out", &out, "env_file", &vm->env_file, "image", "layers",
                       &vm->layers, "user", &vm->user, "folder", &vm->image_start, "volumes",
                       &vm->volumes, "links", &vm->links, "open", &open) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s", wrong.text);
    }
    vm->name = vm->name != NULL ? vm->name : vm->id;
    vm->app = json_string_value(json_object_get(vm->json, "app"));
    vm->app = vm->app != NULL ? vm->app : "";
    const char *fault = find_fault(vm, &n, restart);
    if (fault != NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s", fault);
    }
    vm->cores = (uint32_t)n.cores;
    vm->memory_bytes = (uint64_t)n.memory;
    const json_t *reserved = json_object_get(vm->json, "reserved");
    vm->reservation = (struct reservation){
        (uint32_t)json_integer_value(json_object_get(reserved, "millicores")),
        (uint64_t)json_integer_value(json_object_get(reserved, "memory_bytes"))};
    vm->processes_max = (uint32_t)n.processes;
    vm->disk_bytes = (uint64_t)n.disk;
    vm->port = (uint16_t)n.port;
    vm->host_port = (uint16_t)n.host_port;
    vm->turn = (uint32_t)n.turn;
    vm->ids = (uint32_t)n.ids;
    vm->lease_ms = json_integer_value(json_object_get(vm->json, "lease_ms"));
    const json_int_t timeout_ms = json_integer_value(json_object_get(vm->json, "stop_timeout_ms"));
    vm->stop_timeout_ms = within(timeout_ms, 1, UINT32_MAX) ? timeout_ms : VM_STOP_TIMEOUT_MS;
    const json_int_t sleep_ms = json_integer_value(json_object_get(vm->json, "sleep_ms"));
    vm->sleep_ms = within(sleep_ms, 1, UINT32_MAX) ? sleep_ms : 0;
    vm->exclusive = json_is_true(json_object_get(vm->json, "exclusive"));
    vm->asleep = json_is_true(json_object_get(vm->json, "asleep"));
    vm->finds_port = json_is_true(json_object_get(vm->json, "finds_port"));
    vm->tmp_on_disk = vm->layers == NULL && json_is_true(json_object_get(vm->json, "tmp_on_disk"));
    vm->out = out != 0;
    vm->open = open != 0;
    return unpack_check(vm, error);
}

enum fly_status vm_parse(const char *text, struct vm *out, struct fly_error *error)
{
    json_error_t wrong;

    *out = (struct vm){.json = json_loads(text, 0, &wrong)};
    if (out->json == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "line %d: %s", wrong.line, wrong.text);
    }
    enum fly_status status = unpack(out, error);
    status = status == FLY_OK ? unpack_container(out, error) : status;
    status = status == FLY_OK ? unpack_address(out, error) : status;
    if (status != FLY_OK) {
        vm_free(out);
    }
    return status;
}

enum fly_status vm_load(const char *path, struct vm *out, struct fly_error *error)
{
    FILE *file = fopen(path, "re");
    char *text = NULL;
    size_t size = 0;

    *out = (struct vm){.json = NULL};
    if (file == NULL) {
        return fly_error_set(error, FLY_NOT_FOUND, "%s: %s", path, strerror(errno));
    }
    /* one delimiter that JSON text cannot have: the whole file */
    ssize_t got = getdelim(&text, &size, '\0', file);
    (void)fclose(file);
    enum fly_status status =
        got > 0 && got < VM_FILE_SIZE
            ? vm_parse(text, out, error)
            : fly_error_set(error, FLY_INVALID_ARGUMENT, got > 0 ? "is too long" : "is empty");
    free(text);
    return status == FLY_OK ? status : fly_error_wrap(error, "%s", path);
}

const char *vm_own_address(const struct vm *vm)
{
    return vm->address != 0 ? json_string_value(json_object_get(vm->json, "address")) : "127.0.0.1";
}

void vm_free(struct vm *vm)
{
    json_decref(vm->json);
    *vm = (struct vm){.json = NULL};
}

bool vm_uses_crun(const struct vm *vm)
{
    const char *slash = strrchr(vm->runtime, '/');

    return strcmp(slash != NULL ? slash + 1 : vm->runtime, "crun") == 0;
}
