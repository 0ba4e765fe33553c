/*
 * evacuation - tells a host that shuts down when its replicas have moved. The host waits for that,
 * so that a planned restart interrupts no app that another host can run.
 */
#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/apps/records/local.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/records/store.h"
#include "node/server/absence.h"
#include "proto/base/clock.h"

enum {
    DECISION_MS = 3000, /* for the coordinator to find other hosts */
    RECORD_MS = 30000,  /* for a quorum to record the shutdown of a primary */
};

void apps_evacuate(struct front *f)
{
    struct reconciler *r = reconciler_of(f);
    struct app_host_state *state = app_host_state(f);

    state->evacuating_ms = r->evacuating ? state->evacuating_ms : fly_clock_boot_ms();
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

static int64_t decision_ms(const struct front *f)
{
    return DECISION_MS + directory_peer_allowance_ms(f->config.directory);
}

static bool awaits_record(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);

    for (size_t i = 0; i < r->table.count; i++) {
        if (groups_miss_shutdown(r->table.entries[i]->app, f->config.tag)) {
            return fly_clock_boot_ms() - app_host_state(r->f)->evacuating_ms < RECORD_MS;
        }
    }
    return false;
}

bool apps_evacuated(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);
    struct app_host_state *state = app_host_state(f);
    const uint32_t slice = f->config.tag;
    const int64_t quiet_since_ms =
        state->records_ms > state->evacuating_ms ? state->records_ms : state->evacuating_ms;
    const struct led_slice *own = NULL;
    bool others = false;
    char hint[ABSENCE_HINT_SIZE];

    if (store_is_used(r) &&
        absence_of_quorum(f, hint)) { /* nothing can be recorded, and nothing can move */
        return true;
    }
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
                                   fly_clock_boot_ms() - quiet_since_ms < decision_ms(f)) ||
             count > app_slots(app, NULL, slice, SLOTS_RUNNING) ||
             (has_movable_slot(app, slice) &&
              fly_clock_boot_ms() - quiet_since_ms < decision_ms(f)))) {
            return false;
        }
    }
    return true;
}
