#include "node/platform/standby/handoff.h"

#include <string.h>

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/standby/table.h"
#include "proto/base/check.h"

static bool overlap(char *const *volumes, size_t count, const Fly__V1__StandbyCopy *copy)
{
    for (size_t i = 0; copy != NULL && i < count; i++) {
        if (app_names_include(copy->volumes, copy->n_volumes, volumes[i])) {
            return true;
        }
    }
    return false;
}

/* Whether `other` is about to claim volumes of the copy. A failure ends the wait for it. */
static bool is_claiming(struct group *other, const Fly__V1__StandbyCopy *copy)
{
    const struct duty_facts facts = group_facts(other);

    return facts.entry != NULL && facts.entry->standby != 0 && facts.entry->primary == facts.self &&
           (facts.copy == NULL || facts.regroups) && other->cause[0] == '\0' &&
           overlap(facts.entry->volumes, facts.entry->n_volumes, copy);
}

/* Whether `other` has yet to release volumes of the copy. */
static bool is_releasing(struct group *other, const Fly__V1__StandbyCopy *copy)
{
    const struct duty_facts facts = group_facts(other);

    return facts.copy != NULL && facts.copy->role == ROLE_PRIMARY &&
           overlap(copy->volumes, copy->n_volumes, facts.copy) &&
           (facts.entry == NULL || facts.entry->standby == 0 ||
            !overlap(facts.entry->volumes, facts.entry->n_volumes, copy));
}

bool handoff_delays(const struct group *g, enum duty_step step)
{
    const struct fly_list *groups = &g->standby->groups;

    if (step != DUTY_TRACK && step != DUTY_RELEASE) {
        return false;
    }
    for (struct fly_list *at = groups->next; at != groups; at = at->next) {
        struct group *other = FLY_CONTAINER(at, struct group, link);
        if (other != g && strcmp(other->owner, g->owner) == 0 &&
            (step == DUTY_TRACK ? is_releasing : is_claiming)(other, g->copy)) {
            return true;
        }
    }
    return false;
}

/* The app may also be a database of the group's app. */
static bool is_used_here(const struct group *g, const char *volume, uint32_t self)
{
    const struct front *f = g->standby->front;

    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        const Fly__V1__AppProcess *p =
            strcmp(app->owner, g->owner) == 0 ? unit_volume_user(app, volume) : NULL;
        if (p != NULL && p->slice == self) {
            return true;
        }
    }
    return false;
}

size_t handoff_staying(const struct group *g, const struct duty_facts *facts,
                       char *out[static STANDBY_VOLUMES_MAX])
{
    size_t count = 0;

    for (size_t i = 0; facts->entry != NULL && i < g->copy->n_volumes; i++) {
        char *volume = g->copy->volumes[i];
        if (!app_names_include(facts->entry->volumes, facts->entry->n_volumes, volume) &&
            is_used_here(g, volume, facts->self)) {
            out[count++] = volume;
        }
    }
    return count;
}
