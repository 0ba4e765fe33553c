#include "node/platform/apps/core/standby/links.h"

#include <string.h>

#include "node/platform/apps/core/access/entrances.h"

struct walk {
    const Fly__V1__App *start;
    links_find *find;
    const void *user;
    struct linked_apps *out;
};

static bool is_reached(const struct walk *w, const Fly__V1__App *app)
{
    for (size_t i = 0; i < w->out->count; i++) {
        if (w->out->apps[i] == app) {
            return true;
        }
    }
    return strcmp(app->name, w->start->name) == 0 && strcmp(app->owner, w->start->owner) == 0;
}

/* `via` NULL: `from` is the start. */
static void add_targets(const struct walk *w, const Fly__V1__App *from, const Fly__V1__App *via)
{
    struct linked_apps *out = w->out;

    for (size_t i = 0; from->current != NULL && i < from->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = from->current->processes[i];
        for (size_t k = 0; p->count > 0 && k < p->n_links; k++) {
            const Fly__V1__App *target = w->find(w->user, p->links[k], from->owner);
            if (target == NULL || !entrances_link_admits(from, target->name, target->owner) ||
                is_reached(w, target)) {
                continue;
            }
            if (out->count == LINKS_REACHED_MAX) {
                out->incomplete = true;
                return;
            }
            out->apps[out->count] = target;
            out->via[out->count++] = via != NULL ? via : target;
        }
    }
}

void links_follow(const Fly__V1__App *app, links_find *find, const void *user,
                  struct linked_apps *out)
{
    const struct walk w = {app, find, user, out};

    out->count = 0;
    out->incomplete = false;
    add_targets(&w, app, NULL);
    for (size_t i = 0; i < out->count && !out->incomplete; i++) {
        add_targets(&w, out->apps[i], out->via[i]);
    }
}
