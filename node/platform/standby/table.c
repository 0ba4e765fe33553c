#include "node/platform/standby/table.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/runtime/standby/layout.h"
#include "node/platform/standby/calls.h"
#include "node/platform/standby/sync_reports.h"
#include "node/platform/storage/volume_records.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"
#include "proto/model/takeover.h"

enum { LIST_MS = 1000, FIRST_LIST_MS = 200, PATIENT_LISTS = 100 };
enum { STREAM_LIST_MS = 150 }; /* syncs wait until a list shows that their stream has broken */
enum { IDLE_LIST_MS = 10000 }; /* without a group, a list only brings failed syncs */

struct group *group_find(const struct standby *s, uint64_t id)
{
    for (struct fly_list *at = s->groups.next; at != &s->groups; at = at->next) {
        if (FLY_CONTAINER(at, struct group, link)->id == id) {
            return FLY_CONTAINER(at, struct group, link);
        }
    }
    return NULL;
}

struct group *group_open(struct standby *s, uint64_t id, const char *owner, const char *app)
{
    struct group *g = group_find(s, id);

    if (g == NULL) {
        g = calloc(1, sizeof *g);
        FLY_CHECK(g != NULL);
        g->standby = s;
        g->id = id;
        (void)fly_copy_string(g->owner, sizeof g->owner, owner);
        (void)fly_copy_string(g->app, sizeof g->app, app);
        fly_list_append(&s->groups, &g->link);
        s->due_ms = 0;
    }
    return g;
}

void group_free(struct group *g)
{
    fly_list_drop(&g->link);
    front_timer_unset(&g->sending.again);
    message_free(g->sending.theirs);
    message_free(g->sending.round);
    free(g);
}

/* This host may have started with a stale date, so the clocks of the live members count too. */
static int64_t latest_wall_ms(const struct directory *directory, int64_t boot_ms)
{
    int64_t latest_ms = fly_clock_wall_ms() + clock_watch_behind_ms();

    for (uint32_t i = 0; i < directory->member_count; i++) {
        const struct gossip_member *m = &directory->members[i];
        if (!m->self && directory_compares_clock(m) && boot_ms + m->clock_ms > latest_ms) {
            latest_ms = boot_ms + m->clock_ms;
        }
    }
    return latest_ms;
}

static bool is_alive(const struct front *f, uint32_t slice)
{
    const struct gossip_member *m = directory_host(f->config.directory, slice);

    return m != NULL && m->state == GOSSIP_ALIVE && !m->meta.disk_failed;
}

struct duty_facts group_facts(struct group *g)
{
    const struct front *f = g->standby->front;
    const Fly__V1__App *app = apps_find(f, g->owner, g->app);
    const Fly__V1__AppStandby *entry = groups_entry(app, g->id);
    const bool regroups = entry != NULL && g->copy != NULL &&
                          copy_roster(entry->volumes, entry->n_volumes) !=
                              copy_roster(g->copy->volumes, g->copy->n_volumes);
    struct duty_facts facts = {.self = f->config.tag,
                               .entry = entry,
                               .regroups = regroups,
                               .disk_failed = *f->config.platform->disk_failed,
                               .disk_verdict_is_due = *f->config.platform->disk_verdict_is_due,
                               .copy = g->copy,
                               .quorum = store_guards(apps_reconciler(f), app),
                               .synced = apps_synced(f),
                               .primary_is_alive = entry != NULL && is_alive(f, entry->primary),
                               .primary_is_forgotten =
                                   entry != NULL &&
                                   members_is_forgotten(apps_reconciler(f), entry->primary),
                               .takeover_s = takeover_seconds(app != NULL ? app->protection : NULL),
                               .agent_silent = g->standby->agent_silent,
                               .runs_no_programs = !local_runs_programs(apps_reconciler(f)),
                               .stays_on = !members_evacuates(apps_reconciler(f)),
                               .now_ms = fly_clock_boot_ms()};

    if (g->duty.streams.next_id == 0) {
        randombytes_buf(&facts.random, sizeof facts.random);
    }
    if (g->standby->list != NULL) {
        duty_observe(&g->duty, &facts);
    }
    if (g->copy != NULL && g->copy->round != NULL && duty_age_is_estimated(&g->duty, &facts)) {
        facts.wall_ms = latest_wall_ms(f->config.directory, facts.now_ms);
    }
    return facts;
}

void groups_want_list(struct standby *s)
{
    s->lists_wanted = s->lists_begun + 1;
    s->due_ms = 0;
}

void group_changed(struct group *g)
{
    groups_want_list(g->standby);
    g->needed_list = g->standby->lists_wanted;
}

void group_set_cause(struct group *g, const char *cause)
{
    if (cause != NULL && strcmp(cause, g->cause) != 0 && !g->standby->closed) {
        fly_log_warn("standby.failed", F_STR("app", g->app), F_STR("error", cause));
    }
    (void)fly_copy_string(g->cause, sizeof g->cause, cause != NULL ? cause : "");
    g->cause_kind = cause != NULL ? g->failure : CAUSE(OTHER);
}

/* --- the agent's list --- */

const char *copy_name(const Fly__V1__StandbyCopy *copy)
{
    const char *slash = strrchr(copy->directory, '/');

    return slash != NULL ? slash + 1 : copy->directory;
}

/* A host has the volumes of the groups whose primary it is. */
static uint64_t hash_roles(const Fly__V1__StandbyAnswer *list)
{
    uint64_t sum = 0;

    for (size_t i = 0; list != NULL && i < list->n_copies; i++) {
        sum += list->copies[i]->id * (2 * (uint64_t)list->copies[i]->role + 1);
    }
    return sum;
}

static void take_list(struct standby *s)
{
    if (hash_roles(s->list) != hash_roles(s->partial)) {
        volume_records_refresh(s->front);
    }
    message_free(s->list);
    s->list = s->partial;
    s->partial = NULL;
    s->lists_done = s->lists_begun;
    if (s->list->n_failed_syncs > 0) {
        reconciler_wake(s->front);
    }
    for (struct fly_list *at = s->groups.next; at != &s->groups; at = at->next) {
        FLY_CONTAINER(at, struct group, link)->copy = NULL;
        FLY_CONTAINER(at, struct group, link)->stream_is_ending = false;
    }
    for (size_t i = 0; i < s->list->n_copies; i++) {
        const Fly__V1__StandbyCopy *copy = s->list->copies[i];
        if (strncmp(copy_name(copy), LAYOUT_OLD, strlen(LAYOUT_OLD)) != 0) {
            group_open(s, copy->id, copy->owner, copy->app)->copy = copy;
        }
    }
}

/* Protobuf merges the messages of a concatenation. */
static void append_page(struct standby *s, const Fly__V1__StandbyAnswer *page)
{
    const size_t size =
        s->partial != NULL ? fly__v1__standby_answer__get_packed_size(s->partial) : 0;
    uint8_t *both = malloc(size + fly__v1__standby_answer__get_packed_size(page) + 1);

    FLY_CHECK(both != NULL);
    if (s->partial != NULL) {
        (void)fly__v1__standby_answer__pack(s->partial, both);
    }
    message_free(s->partial);
    s->partial = fly__v1__standby_answer__unpack(
        NULL, size + fly__v1__standby_answer__pack(page, both + size), both);
    FLY_CHECK(s->partial != NULL);
    free(both);
}

static bool has_stream(const Fly__V1__StandbyAnswer *list)
{
    for (size_t i = 0; i < list->n_copies; i++) {
        if (list->copies[i]->stream != NULL && list->copies[i]->stream->heard_ms != 0) {
            return true;
        }
    }
    return false;
}

static void on_page(void *user, uint64_t context, const Fly__V1__StandbyAnswer *page,
                    const char *error)
{
    struct standby *s = user;

    (void)context;
    s->listing = false;
    s->agent_silent = error != NULL;
    s->due_ms = 0;
    if (error != NULL) { /* a node without an agent goes on asking, but seldom */
        message_free(s->partial);
        s->partial = NULL;
        s->lists_wanted = 0;
        s->list_ms =
            fly_clock_boot_ms() + (s->lists_begun < PATIENT_LISTS ? FIRST_LIST_MS : LIST_MS);
        return;
    }
    append_page(s, page);
    if (!page->more || page->n_copies == 0) {
        take_list(s);
        s->list_ms = fly_clock_boot_ms() + (has_stream(s->list) ? STREAM_LIST_MS : LIST_MS);
    }
}

int64_t groups_list_due_ms(const struct standby *s)
{
    if (s->list == NULL || !fly_list_empty(&s->groups)) {
        return s->list_ms;
    }
    return apps_count(s->front) > 0 ? s->list_ms + IDLE_LIST_MS : INT64_MAX;
}

static void list_turn(struct standby *s, int64_t now_ms)
{
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    struct pool pool = {0};

    if (s->listing || (s->partial == NULL && s->lists_wanted <= s->lists_begun &&
                       now_ms < groups_list_due_ms(s))) {
        return;
    }
    if (s->partial != NULL) {
        order.name = (char *)(uintptr_t)copy_name(s->partial->copies[s->partial->n_copies - 1]);
    } else {
        s->lists_begun++;
        sync_reports_confirm(s, &pool, &order);
    }
    s->listing = true;
    s->asked_ms = now_ms;
    order.verb = STANDBY_VERB(LIST);
    calls_order(s, &order, on_page, s, 0);
    pool_free(&pool);
}

/* A list that has arrived meanwhile may be newer than the answer. */
static void on_stream(void *user, uint64_t lists_done, const Fly__V1__StandbyAnswer *answer,
                      const char *error)
{
    struct group *g = user;
    const Fly__V1__StandbyCopy *seen =
        answer != NULL && answer->n_copies == 1 ? answer->copies[0] : NULL;

    (void)error;
    g->observing = false;
    if (seen != NULL && seen->relayed && lists_done == g->standby->lists_done) {
        Fly__V1__StandbyCopy *listed = (Fly__V1__StandbyCopy *)(uintptr_t)g->copy;
        message_free(listed->stream);
        listed->stream = seen->stream != NULL ? message_copy(&seen->stream->base) : NULL;
        g->stream_is_ending = false;
        g->standby->due_ms = 0;
    }
}

/* A list waits behind the agent's syncs, but the app pauses until its broken stream is noticed. */
static void observe_stream(struct group *g, int64_t now_ms)
{
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    const struct standby *s = g->standby;

    if (g->copy == NULL || !g->copy->relayed || g->observing || now_ms < g->observe_ms ||
        !s->listing || now_ms - s->asked_ms < STREAM_LIST_MS) {
        return;
    }
    g->observing = true;
    g->observe_ms = now_ms + STREAM_LIST_MS;
    order.verb = STANDBY_VERB(LIST);
    order.only_stream = true;
    calls_order_for(g, &order, on_stream, s->lists_done);
}

/* --- the records --- */

static bool has_place(const Fly__V1__AppStandby *entry, uint32_t slice)
{
    return entry != NULL && entry->standby != 0 && !unit_is_mirror(entry) &&
           (entry->primary == slice || entry->standby == slice);
}

static void follow_records(struct standby *s)
{
    const struct front *f = s->front;

    s->seen_records = apps_version(f);
    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        for (size_t k = 0; k < app->n_standbys; k++) {
            if (has_place(app->standbys[k], f->config.tag)) {
                (void)group_open(s, app->standbys[k]->id, app->owner, app->name);
            }
        }
    }
}

void groups_turn(struct standby *s, int64_t now_ms)
{
    if (s->seen_records != apps_version(s->front)) {
        follow_records(s);
    }
    for (struct fly_list *at = s->groups.next, *next = NULL; at != &s->groups; at = next) {
        struct group *g = FLY_CONTAINER(at, struct group, link);
        next = at->next;
        if (g->copy == NULL && g->calls == 0 && g->step == DUTY_WAIT && g->proof_ms == 0 &&
            s->lists_done >= g->needed_list &&
            !has_place(group_facts(g).entry, s->front->config.tag)) {
            group_free(g);
        } else {
            observe_stream(g, now_ms);
        }
    }
    list_turn(s, now_ms);
}
