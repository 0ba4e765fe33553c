#include "client/deploy/kept/attached.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "proto/base/bytes.h"

/* Both return `count` if there is none. */
static size_t find_name(Fly__V1__Volume *const *list, size_t count, const char *name)
{
    size_t i = 0;

    while (i < count && strcmp(list[i]->name, name) != 0) {
        i++;
    }
    return i;
}

static size_t find_path(Fly__V1__Volume *const *list, size_t count, const char *path)
{
    size_t i = 0;

    while (i < count && strcmp(list[i]->path, path) != 0) {
        i++;
    }
    return i;
}

static void add_volume(struct vm_volumes *volumes, Fly__V1__Volume *volume)
{
    if (volumes->count == WORKLOAD_VOLUMES_MAX) {
        command_usage("including its existing volumes, the app would have more than %d volumes",
                      WORKLOAD_VOLUMES_MAX);
    }
    (void)fly_copy_string(volumes->paths[volumes->count], sizeof volumes->paths[0], volume->path);
    volumes->list[volumes->count++] = volume;
}

/* Marks the volumes of `previous` that --unmount names: by name, path, or source in fly.toml. */
static void mark_unmounted(const struct attached *a, const Fly__V1__Workload *previous, bool *marks)
{
    const size_t count = previous->n_volumes;

    for (size_t i = 0; i < json_array_size(a->unmount); i++) {
        const char *word = json_string_value(json_array_get(a->unmount, i));
        char prefixed[2 * FLY_NAME_SIZE];
        (void)snprintf(prefixed, sizeof prefixed, "%s-%s", a->app, word);
        size_t at = find_name(previous->volumes, count, word);
        at = at < count ? at : find_path(previous->volumes, count, word);
        at = at < count ? at : find_name(previous->volumes, count, prefixed);
        if (at == count || at >= WORKLOAD_VOLUMES_MAX) {
            command_usage("--unmount: %s has no volume '%.80s': see `flyrpc volume list`", a->app,
                          word);
        }
        marks[at] = true;
    }
}

static void keep_volumes(const struct attached *a, struct vm_volumes *volumes,
                         const Fly__V1__Workload *previous)
{
    bool unmounted[WORKLOAD_VOLUMES_MAX] = {false};
    const size_t given = volumes->count;

    mark_unmounted(a, previous, unmounted);
    for (size_t i = 0; i < previous->n_volumes && i < WORKLOAD_VOLUMES_MAX; i++) {
        Fly__V1__Volume *old = previous->volumes[i];
        const size_t same = find_name(volumes->list, given, old->name);
        const size_t other = find_path(volumes->list, given, old->path);
        if (same < given && unmounted[i]) {
            command_usage("--unmount: volume '%s' is still named by %s", old->name,
                          same < a->flag_volumes ? "--volume" : "[mounts]");
        } else if (same < given) {
            Fly__V1__Volume *volume = volumes->list[same];
            volume->size_bytes = volume->size_bytes != 0 ? volume->size_bytes : old->size_bytes;
            if (old->n_linked_files > 0) { /* no option can state them */
                volume->linked_files = old->linked_files;
                volume->n_linked_files = old->n_linked_files;
            }
            if (same >= a->flag_volumes || !vm_volumes_states_mode(volumes->given[same])) {
                volume->read_only = old->read_only;
            }
        } else if (unmounted[i] || other < a->flag_volumes) {
            json_t *mount = json_sprintf("%s:%s", old->name, old->path);
            (void)json_array_append_new(
                a->notes,
                json_sprintf(
                    "to mount volume '%s' again, run `flyrpc rollback %s` or deploy with %s",
                    old->name, a->app, ADVISE_SETTING("volume", json_string_value(mount))));
            json_decref(mount);
        } else if (other < given) {
            command_usage("[mounts] puts volume '%s' at %s, where the app has volume '%s': add %s "
                          "to replace it",
                          volumes->list[other]->name, old->path, old->name,
                          ADVISE_SETTING("unmount", old->name));
        } else {
            add_volume(volumes, old);
            (void)json_array_append_new(a->kept,
                                        json_sprintf("--volume %s:%s%s", old->name, old->path,
                                                     old->read_only ? ":ro" : ""));
        }
    }
}

/* `word`: NAME or NAME:PORT. */
static bool has_link(Fly__V1__Link *const *list, size_t count, const char *word)
{
    char text[VM_LINK_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        if (strcmp(list[i]->name, word) == 0 || strcmp(vm_link_text(list[i], text), word) == 0) {
            return true;
        }
    }
    return false;
}

static void keep_links(const struct attached *a, struct vm_links *links,
                       const Fly__V1__Workload *previous)
{
    const json_t *word = NULL;
    size_t k = 0;

    json_array_foreach(a->unlink, k, word)
    {
        if (!has_link(previous->links, previous->n_links, json_string_value(word))) {
            command_usage("--unlink: %s has no link '%.80s': --plan shows its links", a->app,
                          json_string_value(word));
        }
    }
    for (size_t i = 0; i < previous->n_links; i++) {
        char room[VM_LINK_TEXT_SIZE];
        const char *text = vm_link_text(previous->links[i], room);
        bool keeps = !has_link(links->list, links->count, text);
        json_array_foreach(a->unlink, k, word)
        {
            keeps = keeps && !has_link(&previous->links[i], 1, json_string_value(word));
        }
        if (keeps) {
            vm_links_take(links, text);
            (void)json_array_append_new(a->kept, json_sprintf("--link %s", text));
        }
    }
}

static int by_path(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__Volume *const *)a)->path, (*(Fly__V1__Volume *const *)b)->path);
}

static int by_target(const void *a, const void *b)
{
    const Fly__V1__Link *x = *(Fly__V1__Link *const *)a;
    const Fly__V1__Link *y = *(Fly__V1__Link *const *)b;
    const int order = strcmp(x->name, y->name);

    return order != 0 ? order : (x->port > y->port) - (x->port < y->port);
}

void attached_keep_links(const struct attached *a, struct vm_links *links,
                         const Fly__V1__Workload *previous)
{
    keep_links(a, links, previous);
    qsort(links->list, links->count, sizeof(Fly__V1__Link *), by_target);
}

bool attached_add_links(Fly__V1__Workload *w, const Fly__V1__Workload *from, struct vm_links *links)
{
    const size_t before = w->n_links;

    keep_links(&(struct attached){.app = ""}, links, w);
    attached_keep_links(&(struct attached){.app = ""}, links, from);
    w->links = links->list;
    w->n_links = links->count;
    return w->n_links != before;
}

void attached_keep(const struct attached *a, struct program *program,
                   const Fly__V1__Workload *previous)
{
    keep_volumes(a, &program->volumes, previous);
    attached_keep_links(a, &program->links, previous);
    /* so that a release is the same whether they were given or kept */
    qsort(program->volumes.list, program->volumes.count, sizeof(Fly__V1__Volume *), by_path);
}

void attached_keep_in_rollback(struct program *program, const Fly__V1__Workload *current,
                               json_t *kept, json_t *notes)
{
    Fly__V1__Workload *w = &program->workload;
    Fly__V1__Volume *staying[WORKLOAD_VOLUMES_MAX];
    Fly__V1__Workload rest = *current;

    rest.volumes = staying;
    rest.n_volumes = 0;
    for (size_t i = 0; i < w->n_volumes; i++) {
        add_volume(&program->volumes, w->volumes[i]);
    }
    for (size_t i = 0; i < current->n_volumes && i < WORKLOAD_VOLUMES_MAX; i++) {
        Fly__V1__Volume *now = current->volumes[i];
        const size_t at = find_path(w->volumes, w->n_volumes, now->path);
        if (at == w->n_volumes || find_name(w->volumes, w->n_volumes, now->name) < w->n_volumes) {
            staying[rest.n_volumes++] = now;
        } else {
            (void)json_array_append_new(
                notes,
                json_sprintf("volume '%s' returns to %s in place of volume '%s', whose data stays",
                             w->volumes[at]->name, now->path, now->name));
        }
    }
    keep_links(&(struct attached){.app = ""}, &program->links, w);
    attached_keep(&(struct attached){.app = "", .kept = kept}, program, &rest);
    w->volumes = program->volumes.list;
    w->n_volumes = program->volumes.count;
    w->links = program->links.list;
    w->n_links = program->links.count;
}
