#include "client/deploy/rollout/additions.h"

#include <stdio.h>
#include <string.h>

#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "proto/base/start_script.h"
#include "proto/model/ports/published.h"

#define ADDED "added"
#define VOLUMES "volumes"
#define PORTS "ports"

/* --- the record --- */

/* The additions of all processes, from the main one; or NULL. */
static const json_t *read_added(const struct program *first)
{
    json_t *record = first != NULL ? record_read(&first->variables) : NULL;

    return record != NULL ? json_object_get(persistent_hold(record), ADDED) : NULL;
}

/* Takes over both arrays. */
static void write_entry(struct deploy_target *t, const char *process, json_t *volumes,
                        json_t *ports)
{
    struct variables *variables = &t->processes[0].program->variables;
    json_t *record = record_read(variables);
    json_t *entry = json_pack("{s:o,s:o}", VOLUMES, volumes, PORTS, ports);

    if (record == NULL) { /* as in a plan */
        json_decref(entry);
        return;
    }
    if (json_object_get(record, ADDED) == NULL) {
        (void)json_object_set_new(record, ADDED, json_object());
    }
    json_t *added = json_object_get(record, ADDED);
    const bool was_listed = json_object_del(added, process) == 0;
    const bool is_listed = json_array_size(volumes) + json_array_size(ports) > 0;
    if (is_listed) {
        (void)json_object_set(added, process, entry);
    } else if (json_object_size(added) == 0) {
        (void)json_object_del(record, ADDED);
    }
    if (was_listed || is_listed) {
        record_replace(variables, record);
    }
    json_decref(entry);
    json_decref(record);
}

static bool lists(const json_t *entry, const char *key, const char *name)
{
    const json_t *names = json_object_get(entry, key);

    for (size_t i = 0; json_is_string(json_array_get(names, i)); i++) {
        if (strcmp(json_string_value(json_array_get(names, i)), name) == 0) {
            return true;
        }
    }
    return false;
}

/* --- workloads --- */

static const char *name_port(const Fly__V1__PublishedPort *port,
                             char out[static PUBLISHED_TEXT_SIZE])
{
    (void)snprintf(out, PUBLISHED_TEXT_SIZE, "%u/%s", port->port, published_protocol(port->udp));
    return out;
}

/* Both are NULL if the workload has no such volume. */
static const Fly__V1__Volume *find_named(const Fly__V1__Workload *w, const char *name)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (strcmp(w->volumes[i]->name, name) == 0) {
            return w->volumes[i];
        }
    }
    return NULL;
}

static const Fly__V1__Volume *find_mounted(const Fly__V1__Workload *w, const char *path)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (start_script_path_is(w->volumes[i]->path, path)) {
            return w->volumes[i];
        }
    }
    return NULL;
}

static bool has_port(const Fly__V1__Workload *w, const Fly__V1__PublishedPort *port)
{
    for (size_t i = 0; i < w->n_publish; i++) {
        if (w->publish[i]->port == port->port && w->publish[i]->udp == port->udp) {
            return true;
        }
    }
    return false;
}

static bool needs_entry(const struct deploy_target *t, const struct deploy_process *p)
{
    return p->program != NULL && (p != &t->processes[0] || p->program->workload.service != NULL);
}

void additions_record(struct deploy_target *t, const struct deploy_process *p,
                      const Fly__V1__Workload *before)
{
    const json_t *entry = json_object_get(read_added(t->processes[0].program), p->name);
    const Fly__V1__Workload *w = &p->program->workload;
    char port[PUBLISHED_TEXT_SIZE];

    t->edits_additions = true;
    if (!needs_entry(t, p)) {
        return;
    }
    json_t *volumes = json_array();
    json_t *ports = json_array();
    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *earlier = find_named(before, w->volumes[i]->name);
        if (earlier == NULL || lists(entry, VOLUMES, earlier->path)) {
            (void)json_array_append_new(volumes, json_string(w->volumes[i]->path));
        }
    }
    for (size_t i = 0; w->service != NULL && i < w->n_publish; i++) {
        name_port(w->publish[i], port);
        if (lists(entry, PORTS, port) || !has_port(before, w->publish[i])) {
            (void)json_array_append_new(ports, json_string(port));
        }
    }
    write_entry(t, p->name, volumes, ports);
}

/* --- a new release --- */

/* One process of it. */
struct successor {
    struct deploy_process *process;
    const Fly__V1__Workload *live;
    const json_t *live_entry;
    const json_t *own_entry; /* of the release to which a rollback returns */
    json_t *kept;
};

/* Returns the paths for the new entry. */
static json_t *keep_volumes(const struct successor *s)
{
    Fly__V1__Workload *w = &s->process->program->workload;
    Fly__V1__Volume **list = (Fly__V1__Volume **)deploy_allocate(
        (w->n_volumes + s->live->n_volumes + 1) * sizeof(void *));
    json_t *paths = json_array();

    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *live = find_named(s->live, w->volumes[i]->name);
        list[i] = w->volumes[i];
        if (lists(s->own_entry, VOLUMES, list[i]->path) ||
            (live != NULL && lists(s->live_entry, VOLUMES, live->path))) {
            (void)json_array_append_new(paths, json_string(list[i]->path));
        }
    }
    w->volumes = list;
    for (size_t i = 0; i < s->live->n_volumes; i++) {
        Fly__V1__Volume *v = s->live->volumes[i];
        if (lists(s->live_entry, VOLUMES, v->path) && find_named(w, v->name) == NULL &&
            find_mounted(w, v->path) == NULL) {
            list[w->n_volumes++] = v;
            (void)json_array_append_new(paths, json_string(v->path));
            (void)json_array_append_new(
                s->kept, json_sprintf("--volume %s:%s for %s", v->name, v->path, s->process->name));
        }
    }
    return paths;
}

/* Returns the ports for the new entry. */
static json_t *keep_ports(const struct successor *s)
{
    Fly__V1__Workload *w = &s->process->program->workload;
    Fly__V1__PublishedPort **list = (Fly__V1__PublishedPort **)deploy_allocate(
        (w->n_publish + s->live->n_publish + 1) * sizeof(void *));
    const bool from_file = s->process->from_compose;
    json_t *ports = json_array();
    char text[PUBLISHED_TEXT_SIZE];

    for (size_t i = 0; i < w->n_publish; i++) {
        list[i] = w->publish[i];
        name_port(list[i], text);
        if (!from_file && (lists(s->own_entry, PORTS, text) || lists(s->live_entry, PORTS, text))) {
            (void)json_array_append_new(ports, json_string(text));
        }
    }
    w->publish = list;
    for (size_t i = 0; from_file && i < s->live->n_publish; i++) {
        Fly__V1__PublishedPort *port = s->live->publish[i];
        if (lists(s->live_entry, PORTS, name_port(port, text)) && !has_port(w, port)) {
            list[w->n_publish++] = port;
            w->unpublished = false;
            (void)json_array_append_new(ports, json_string(text));
            published_format(port, text);
            (void)json_array_append_new(
                s->kept, json_sprintf("--publish %s for %s", text, s->process->name));
        }
    }
    return ports;
}

bool additions_keep(struct deploy_target *t, json_t *kept)
{
    if (t->edits_additions || t->live == NULL || t->current == NULL || t->process_count == 0 ||
        t->processes[0].program == NULL) {
        return true;
    }
    const json_t *own = read_added(t->processes[0].program);
    const json_t *live = read_added(t->previous);

    for (size_t i = 0; i < t->process_count; i++) {
        struct deploy_process *p = &t->processes[i];
        struct successor s = {.process = p,
                              .live_entry = json_object_get(live, p->name),
                              .own_entry = json_object_get(own, p->name),
                              .kept = kept};
        if (s.live_entry == NULL || !needs_entry(t, p) || deploy_target_live(t, p->name) == NULL) {
            continue;
        }
        s.live = deploy_target_find_workload(t, p->name);
        if (s.live == NULL) {
            return false;
        }
        write_entry(t, p->name, keep_volumes(&s), keep_ports(&s));
    }
    const json_t *wanted = read_added(t->processes[0].program);
    t->record_changes = t->record_changes || (live != NULL && !json_equal(live, wanted));
    return true;
}
