/* coordinator - changes and plans the record, and advances the world. */
#include <string.h>

#include "node/platform/apps/core/decide/plan.h"
#include "tests/sim/services/world.h"

enum { QUIET_MS = 4000, LIMIT_MS = 900000 };

static struct app_draft draft;

static void *take(void *world, size_t size)
{
    return world_alloc(world, size + 1);
}

static void leave(void *world, void *memory)
{
    (void)world;
    (void)memory;
}

static void begin_draft(const struct world *w)
{
    if (w->record != NULL) {
        draft_begin(&draft, w->record);
    } else {
        draft_begin_empty(&draft, "ada", "shop");
    }
}

static void commit(struct world *w)
{
    ProtobufCAllocator allocator = {take, leave, w};
    uint8_t *packed = world_alloc(w, fly__v1__app__get_packed_size(&draft.app));

    w->record = fly__v1__app__unpack(&allocator, fly__v1__app__pack(&draft.app, packed), packed);
    REQUIRE(w, w->record != NULL && app_record_valid(w->record), "the record is not valid");
    trace(w, "the record changes%s%s", draft.event_count > 0 ? ": " : "",
          draft.event_count > 0 ? w->record->history[0]->text : "");
}

bool coordinator_change(struct world *w, Fly__V1__ChangeAppRequest *request)
{
    static struct app_planned planned;
    const struct app_caller caller = {
        .subject = "ada", .token = "", .region = "", .name_taken = ""};
    struct app_refusal refusal;

    request->name = TEXT("shop");
    request->id = fly_rng_next(&w->rng) | 1;
    request->revision = w->record != NULL ? w->record->revision : 0;
    REQUIRE(w, app_change_check(request, &refusal), "a valid change is refused: %s", refusal.text);
    begin_draft(w);
    if (!app_change(&draft, hosts_view(w), request, &caller, &planned, &refusal)) {
        REQUIRE(w, w->host_room < VMS_MAX, "a change is refused: %s", refusal.text);
        trace(w, "refused: %s", refusal.text);
        return false;
    }
    commit(w);
    return true;
}

/* Whether a program is about to change its state. */
static bool has_activity(const struct world *w)
{
    for (int host = 0; host < w->host_count; host++) {
        const struct host *h = &w->hosts[host];
        for (size_t i = 0; i < h->vm_count; i++) {
            const struct sim_vm *vm = h->vms[i];
            if ((vm->runs && (vm->next_ms != INT64_MAX || vm->written_ms > w->now_ms)) ||
                (!vm->runs && !app_vm_exited(&vm->logged)) ||
                (vm->runs && vm->ready_ms > w->now_ms && vm->ready_ms != INT64_MAX)) {
                return true;
            }
        }
        if (h->agent_ms > w->now_ms) {
            return true;
        }
    }
    return false;
}

static void check_waits(struct world *w, const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < status->n_processes; i++) {
        const Fly__V1__AppProcessStatus *p = status->processes[i];
        REQUIRE(w,
                strcmp(p->state, "waiting") != 0 || strstr(p->cause, "waits for s") != NULL ||
                    strstr(p->cause, "about to start") != NULL,
                "%s waits, with the cause '%s'", p->name, p->cause);
    }
}

void coordinator_settle(struct world *w)
{
    static struct app_status status;
    const int64_t cut_ms = w->episode.disturbed ? w->now_ms + between(w, 1, 60) * TICK_MS : 0;

    for (int64_t active_ms = w->now_ms; w->now_ms < active_ms + QUIET_MS || w->now_ms <= cut_ms;) {
        w->now_ms += TICK_MS;
        if (w->now_ms == cut_ms) {
            host_cut_power(w, between(w, 0, w->host_count - 1));
        }
        for (int host = 0; host < w->host_count; host++) {
            host_tick(w, host);
        }
        const struct app_view *v = hosts_view(w);
        begin_draft(w);
        const bool changed = chance(w, 700) && app_plan(&draft, v, &w->timers);
        if (changed) {
            commit(w);
        }
        app_status_fill(&status, w->record, v);
        check_waits(w, &status.pb);
        active_ms = changed || !status.pb.settled || has_activity(w) ? w->now_ms : active_ms;
        REQUIRE(w, w->now_ms - w->episode.began_ms < LIMIT_MS, "the app never comes to rest: %s",
                status.pb.cause);
    }
    REQUIRE(w, app_is_steady(w->record, hosts_view(w)), "the app is at rest, but not steady");
    check_rest(w, &status.pb);
}
