#include "client/deploy/prepare/planned_links.h"

#include <string.h>

#include "client/apps/app_list.h"
#include "client/lib/app_output/shape_audience.h"

const Fly__V1__AppNeighbor *deploy_links_find_live(const struct deploy_target *t, const char *name)
{
    const Fly__V1__AppAddress *address = t->view.status != NULL ? t->view.status->address : NULL;

    for (size_t i = 0; address != NULL && i < address->n_neighbors; i++) {
        if (address->neighbors[i]->is_target && strcmp(address->neighbors[i]->name, name) == 0) {
            return address->neighbors[i];
        }
    }
    return NULL;
}

/* Whether one of the workload's first `count` links has the name. */
static bool has_link(const Fly__V1__Workload *w, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(w->links[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static void plan_new_link(const struct deploy *d, char *name, json_t *list)
{
    Fly__V1__AppNeighbor target = FLY__V1__APP_NEIGHBOR__INIT;
    char owner[TOKEN_SUBJECT_SIZE] = "";

    if (d->command->session.hello != NULL) {
        (void)app_link_is_dangling(d->command, name, owner);
    }
    target.name = name;
    target.owner = owner;
    target.is_target = target.outbound = true;
    target.inbound = owner[0] == '\0' || strcmp(owner, d->target.owner) == 0;
    shape_audience_add_neighbor(list, &target, d->target.owner);
}

void deploy_links_plan(const struct deploy *d, json_t *list)
{
    const struct deploy_target *t = &d->target;
    const Fly__V1__AppAddress *address = t->view.status != NULL ? t->view.status->address : NULL;
    const Fly__V1__Workload *w = &t->processes[0].program->workload;

    for (size_t i = 0; address != NULL && i < address->n_neighbors; i++) {
        Fly__V1__AppNeighbor n = *address->neighbors[i];
        const bool is_own = strcmp(n.owner, t->owner) == 0;
        n.is_target = n.is_target && has_link(w, w->n_links, n.name);
        n.is_source = n.is_source && (is_own || w->open);
        n.inbound = n.inbound && (is_own || n.is_source);
        if (n.is_target || n.is_source || n.network[0] != '\0') {
            shape_audience_add_neighbor(list, &n, t->owner);
        }
    }
    for (size_t i = 0; i < w->n_links; i++) {
        char *name = w->links[i]->name;
        if (deploy_links_find_live(t, name) == NULL && !has_link(w, i, name) &&
            strcmp(name, t->name) != 0) {
            plan_new_link(d, name, list);
        }
    }
}
