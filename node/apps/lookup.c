/* lookup - the records for the other subjects of the front, and evacuation: node/apps/apps.h.
 */
#include <string.h>

#include "node/apps/apps.h"
#include "node/apps/core/adopt.h"
#include "node/apps/core/standby/groups.h"
#include "node/apps/local.h"
#include "node/apps/members.h"
#include "node/apps/parts.h"
#include "node/apps/progress.h"
#include "proto/base/clock.h"
#include "proto/model/software.h"

enum {
    DECISION_MS = 3000, /* for the coordinator to find other hosts */
    RECORD_MS = 30000,  /* for a quorum to record the shutdown of a primary */
};

const Fly__V1__App *apps_find(const struct front *f, const char *owner, const char *name)
{
    const struct app_entry *entry = table_find(&reconciler_of(f)->table, name, owner);

    return entry != NULL ? entry->app : NULL;
}

bool apps_may_change(const Fly__V1__App *app, const struct gate_peer *user)
{
    return strcmp(app->owner, user->subject) == 0 || (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ||
           app_has_collaborator(app, user->subject);
}

const Fly__V1__App *apps_resolve(const struct front *f, const struct gate_peer *user,
                                 const char *owner, const char *name)
{
    const struct app_table *t = &reconciler_of(f)->table;
    const Fly__V1__App *own = apps_find(f, owner[0] != '\0' ? owner : user->subject, name);
    const Fly__V1__App *other = NULL;

    if (owner[0] != '\0' || app_exists(own)) {
        return own;
    }
    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        other = app_exists(app) && (other == NULL || apps_may_change(app, user)) ? app : other;
    }
    return other != NULL ? other : own;
}

size_t apps_count(const struct front *f)
{
    return reconciler_of(f)->table.count;
}

const Fly__V1__App *apps_at(const struct front *f, size_t index)
{
    return reconciler_of(f)->table.entries[index]->app;
}

uint64_t apps_version(const struct front *f)
{
    return reconciler_of(f)->table.changes;
}

bool apps_synced(const struct front *f)
{
    return reconciler_of(f)->synced;
}

bool apps_coordinates(const struct front *f)
{
    return reconciler_of(f)->coordinates;
}

void apps_status_each(const struct front *f,
                      void (*each)(void *user, const Fly__V1__AppStatus *status), void *user)
{
    const struct reconciler *r = reconciler_of(f);

    for (size_t i = 0; i < r->table.count && r->coordinates; i++) {
        const struct app_entry *entry = r->table.entries[i];
        if (entry->summary != NULL && app_exists(entry->app)) {
            each(user, entry->summary);
        }
    }
}

void apps_evacuate(struct front *f)
{
    struct reconciler *r = reconciler_of(f);

    r->evacuating_ms = r->evacuating ? r->evacuating_ms : fly_clock_boot_ms();
    r->evacuating = true;
    r->shares_version++;
}

void apps_evacuate_end(struct front *f)
{
    reconciler_of(f)->evacuating = false;
    reconciler_of(f)->shares_version++;
}

static bool has_movable_slot(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; i < app->n_slots && !app->stopped; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        const Fly__V1__AppProcess *p = app_process_of(app, slot->release, slot->digest);
        if (slot->slice == slice && app_slot_in(slot, SLOTS_ACTIVE) && p != NULL &&
            p->n_volumes == 0 &&
            app_release_of(app, p)->failover != FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF) {
            return true;
        }
    }
    return false;
}

/* A slot with a lease moves only after this host has proved that its replica has ended. */
static bool awaits_proof(const Fly__V1__App *app, uint32_t slice)
{
    return app_slots(app, NULL, slice, SLOTS_LOST) > 0 && app->current != NULL &&
           app->current->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
}

/* A coordinator before 0.15.0 does not record a shutdown. */
static bool awaits_record(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);
    const int64_t limit_ms =
        front_older_than(f, SOFTWARE_LOSS_BOUND) == NULL ? RECORD_MS : DECISION_MS;

    for (size_t i = 0; i < r->table.count; i++) {
        if (groups_miss_shutdown(r->table.entries[i]->app, f->config.tag)) {
            return fly_clock_boot_ms() - r->evacuating_ms < limit_ms;
        }
    }
    return false;
}

bool apps_evacuated(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);
    const uint32_t slice = f->config.tag;
    const int64_t quiet_since_ms =
        r->records_ms > r->evacuating_ms ? r->records_ms : r->evacuating_ms;
    const struct led_slice *own = NULL;
    bool others = false;

    if (awaits_record(f)) {
        return false;
    }
    for (size_t i = 0; i < r->host_count; i++) {
        others = others || (r->hosts[i].slice != slice && r->hosts[i].away_since_ms == 0);
    }
    for (size_t i = 0; i < r->led_count; i++) {
        own = r->led[i].tag == slice && r->led[i].leads ? &r->led[i] : own;
    }
    for (size_t i = 0; i < r->table.count && others && own != NULL; i++) {
        const Fly__V1__App *app = r->table.entries[i]->app;
        size_t count = 0;
        (void)local_vms(own, app->name, app->owner, &count);
        if (!app_is_unmanaged(app) &&
            (app_slots(app, NULL, slice, SLOTS_LEAVING) > 0 || awaits_proof(app, slice) ||
             groups_delay_shutdown(app, slice,
                                   fly_clock_boot_ms() - quiet_since_ms < DECISION_MS) ||
             count > app_slots(app, NULL, slice, SLOTS_RUNNING) ||
             (has_movable_slot(app, slice) &&
              fly_clock_boot_ms() - quiet_since_ms < DECISION_MS))) {
            return false;
        }
    }
    return true;
}
