#include "node/platform/runtime/keeper/private_net/neighbors.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/keeper/private_net/service_names.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/json_member.h"

#define FILE_NAME "network.json"

/* No VM is created while the node is down, so the list changes little. */
enum { FRESH_MS = 5000 };

enum readiness { STOPPED, RUNNING, HEALTHY };

bool neighbors_announce(const struct vm *vm, json_t *identity)
{
    json_t *links = json_array();

    for (size_t i = 0; i < json_array_size(vm->links); i++) {
        (void)json_array_append(links, json_object_get(json_array_get(vm->links, i), "name"));
    }
    (void)json_object_set_new(identity, "links", links);
    (void)json_object_set_new(identity, "name", json_string(vm->name));
    if (service_of(vm) != NULL) {
        (void)json_object_set(identity, "service", service_of(vm));
    }
    const struct fly_replacement how = {
        .temporary = FILE_NAME ".new", .mode = 0666, .durability = FILE_SYNC_NONE};
    char *text = json_dumps(identity, JSON_COMPACT);
    const bool stored =
        text != NULL && fly_file_replace(AT_FDCWD, FILE_NAME, text, strlen(text), &how);
    free(text);
    return stored;
}

static bool has(const json_t *object, const char *key, const char *text)
{
    return strcmp(fly_json_text(object, key), text) == 0;
}

static bool lists(const json_t *object, const char *key, const char *text)
{
    const json_t *list = json_object_get(object, key);

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));
        if (item != NULL && strcmp(item, text) == 0) {
            return true;
        }
    }
    return false;
}

static json_t *load(const char *id, const char *file)
{
    char path[NAME_MAX + 32];

    (void)snprintf(path, sizeof path, "../%s/%s", id, file);
    return json_load_file(path, 0, NULL);
}

static bool is_stranger(const struct neighbors *n, const json_t *other)
{
    return !has(other, "owner", fly_json_text(n->self, "owner"));
}

/* Only the node knows whether a name means another user's VM, so its last choice stands. */
static bool may_reach(const struct neighbors *n, const struct link_names *names, const char *id,
                      const json_t *other)
{
    const int index = link_names_find(names, fly_json_text(other, "name"));
    const char *app = fly_json_text(n->self, "app");
    json_t *service = json_object_get(other, "service");

    if (service != NULL) {
        return !is_stranger(n, other) && json_is_true(json_object_get(service, "replica")) &&
               service_answers_to(service, json_object_get(n->self, "service"), NULL);
    }
    if (is_stranger(n, other)) {
        return index >= 0 && strcmp(names->list[index].last_vm, id) == 0;
    }
    return (index >= 0 && names->list[index].linked) || has(other, "name", app) ||
           lists(other, "links", app);
}

static void scan(struct neighbors *n, const struct link_names *names)
{
    neighbors_forget(n);
    n->self = json_load_file(FILE_NAME, 0, NULL);
    n->list = json_array();
    n->until_ms = fly_clock_boot_ms() + FRESH_MS;
    DIR *all = n->self != NULL ? opendir("..") : NULL;
    if (all == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(all); entry != NULL; entry = readdir(all)) {
        const char *id = entry->d_name;
        json_t *other = id[0] != '.' && strlen(id) < LINK_VM_ID_SIZE ? load(id, FILE_NAME) : NULL;
        if (other != NULL && may_reach(n, names, id, other)) {
            (void)json_object_del(other, "links");
            (void)json_object_del(other, "processes");
            (void)json_object_set_new(other, "id", json_string(id));
            (void)json_array_append(n->list, other);
        }
        json_decref(other);
    }
    (void)closedir(all);
}

static enum readiness readiness_of(const char *id)
{
    json_t *state = load(id, "state.json");
    const bool runs = has(state, "state", life_state_name(LIFE_STARTED)) ||
                      has(state, "state", life_state_name(LIFE_CREATING));
    const bool healthy = json_is_true(json_object_get(state, "healthy"));

    json_decref(state);
    return !runs ? STOPPED : healthy ? HEALTHY : RUNNING;
}

/* A name may belong to a service of the own app on another host, so a service of another app counts
 * only if the node chose it last. */
static bool means_service(const struct neighbors *n, const struct link_names *names,
                          const char *name, const json_t *other)
{
    const json_t *own = json_object_get(n->self, "service");
    const char *linked = json_string_value(json_object_get(json_object_get(own, "links"), name));
    const int index = link_names_find(names, name);

    return service_answers_to(json_object_get(other, "service"), own,
                              linked != NULL ? linked : name) &&
           (has(other, "app", fly_json_text(n->self, "app")) ||
            (index >= 0 && has(other, "id", names->list[index].last_vm)));
}

static bool means(const struct link_target *to, const json_t *other)
{
    return has(other, "name", to->app) &&
           (to->process[0] != '\0' ? has(other, "process", to->process)
                                   : json_is_true(json_object_get(other, "main")));
}

bool neighbors_choose(struct neighbors *n, const struct link_names *names, const char *name,
                      struct neighbor *out)
{
    enum readiness best = STOPPED;
    struct link_target to;
    const bool parsed = link_target_parse(name, &to);

    if (fly_clock_boot_ms() >= n->until_ms) {
        scan(n, names);
    }
    if (parsed && to.process[0] == '\0' && !link_names_linked(names, name) &&
        lists(n->self, "processes", name)) {
        memcpy(to.process, to.app, sizeof to.process);
        (void)fly_copy_string(to.app, sizeof to.app, fly_json_text(n->self, "app"));
    }
    const size_t count = json_array_size(n->list);
    const size_t first = n->turn;
    for (size_t i = 1; i <= count && best != HEALTHY; i++) {
        const json_t *other = json_array_get(n->list, (first + i) % count);
        const bool meant = json_object_get(other, "service") != NULL
                               ? means_service(n, names, name, other)
                               : parsed && means(&to, other);
        const enum readiness readiness = meant ? readiness_of(fly_json_text(other, "id")) : STOPPED;
        if (readiness > best) {
            best = readiness;
            n->turn = (uint32_t)((first + i) % count);
            out->stranger = is_stranger(n, other);
            (void)fly_copy_string(out->id, sizeof out->id, fly_json_text(other, "id"));
        }
    }
    return best != STOPPED;
}

void neighbors_forget(struct neighbors *n)
{
    json_decref(n->list);
    json_decref(n->self);
    *n = (struct neighbors){.turn = n->turn};
}
