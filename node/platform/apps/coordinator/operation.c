#include "node/platform/apps/coordinator/operation.h"

#include <stdlib.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/admin/front_uses.h"
#include "node/platform/apps/coordinator/decide.h"
#include "node/platform/apps/coordinator/feature_state.h"
#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/host/destroyed.h"
#include "node/platform/apps/records/app_ports.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/records/store.h"
#include "node/platform/apps/status/gather.h"
#include "node/platform/apps/status/summaries.h"
#include "node/server/absence.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    OPERATIONS_MAX = 1024,
    COMMIT_MS = 8000, /* until a change must have been committed */
    CONTEST_MS = 50,
};

enum stage { WAITING, GATHERING, COUNTING, OFFERING, SWAPPING, PUSHING };

struct operation {
    struct fly_list link;
    struct reconciler *r;
    char name[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    enum stage stage;
    int64_t until_ms;
    struct front_timer timer;
    struct gather gather;
    struct store_swap swap;
    uint8_t *packed; /* the new record */
    size_t packed_size;
    /* a plan: */
    struct app_timers *timers;
    operation_planned *planned;
    void *user;
    /* a withdrawal: */
    uint64_t group;
    enum withdrawal withdrawal;
    uint64_t step_id; /* of the record for which the primary has decided */
    /* a change: */
    Fly__V1__ChangeAppRequest *request;
    struct gate_peer caller;
    uint64_t ticket;
    operation_answer *answer;
    bool counted;
    struct uses *uses;
    char *subject;
    struct quota_use used;
    Fly__V1__ChangeAppReply *reply; /* with the hosts */
};

static front_timer_fn start;

static struct operation *first_on(const struct reconciler *r, const char *name)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);

    for (struct fly_list *at = state->operations.next; at != &state->operations; at = at->next) {
        if (strcmp(FLY_CONTAINER(at, struct operation, link)->name, name) == 0) {
            return FLY_CONTAINER(at, struct operation, link);
        }
    }
    return NULL;
}

bool operation_is_deciding(const struct reconciler *r, const char *name)
{
    const struct operation *op = first_on(r, name);

    return op != NULL && op->stage > GATHERING;
}

/* `refusal` NULL: the record has a new version, or needs none. */
static void finish(struct operation *op, const struct refusal *refusal)
{
    struct reconciler *r = op->r;
    struct rpc_call *call = op->request != NULL ? front_slot_give(&r->f->served, op->ticket) : NULL;

    fly_list_drop(&op->link);
    app_coordinator_state(r->f)->operation_count--;
    struct operation *next = first_on(r, op->name);
    if (next != NULL && next->stage == WAITING) {
        front_timer_set(r->f, &next->timer, 0, start);
    }
    if (call != NULL) {
        op->answer(r->f, call, refusal == NULL ? op->reply : NULL, refusal);
    } else if (op->planned != NULL) {
        op->planned(r, op->user, refusal == NULL && op->packed != NULL);
    }
    front_timer_unset(&op->timer);
    gather_free(&op->gather);
    message_free(op->request);
    message_free(op->reply);
    free(op->packed);
    free(op->uses);
    free(op);
}

static void fail(struct operation *op, bool in_doubt, const char *text)
{
    char hint[ABSENCE_HINT_SIZE] = "try again; `flyrpc doctor` shows why";
    struct refusal refusal;

    (void)absence_of_quorum(op->r->f, hint);
    refusal_set(&refusal, FLY_UNAVAILABLE,
                in_doubt ? FLY__V1__REASON__REASON_OUTCOME_UNKNOWN
                         : FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                true, hint, "%s: %s", in_doubt ? "the outcome is not known" : "nothing was changed",
                text);
    finish(op, &refusal);
}

static void begin_again(struct operation *op, int64_t delay_ms)
{
    op->stage = WAITING;
    gather_free(&op->gather);
    front_timer_set(op->r->f, &op->timer, delay_ms, start);
}

/* --- push --- */

static void on_pushed(struct reconciler *r, struct gather *g)
{
    struct operation *op = FLY_CONTAINER(g, struct operation, gather);
    const Fly__V1__App *app = g->pushed->app; /* with whatever the other peers had */

    if (op->group != 0) {
        finish(op, NULL);
    } else if (r->closed || !g->durable) {
        fail(op, true, r->closed ? "the node is stopping" : "the coordinator's disk is too slow");
    } else if (!app_has_change(app, op->request->id) && !app_change_is_step(op->request)) {
        fail(op, true, "another node changed the app at the same time");
    } else {
        message_free(op->reply->app);
        op->reply->app = message_copy(&app->base);
        finish(op, NULL);
    }
}

/* The table has the record. The push of a plan is the gather of the next one. */
static void push(struct operation *op)
{
    struct app_entry *entry = table_find(&op->r->table, op->name, op->owner);

    if (entry == NULL) {
        fail(op, true, "the coordinator could not store the record");
        return;
    }
    if (op->request == NULL && op->group == 0) {
        finish(op, NULL);
        return;
    }
    front_timer_unset(&op->timer);
    gather_free(&op->gather);
    gather_add(&op->gather, op->name, op->owner);
    op->gather.with_records = true;
    op->gather.pushed = entry;
    op->stage = PUSHING;
    gather_begin(op->r, &op->gather, on_pushed);
}

/* --- commit --- */

static void on_swapped(struct store_swap *swap, bool swapped)
{
    struct operation *op = FLY_CONTAINER(swap, struct operation, swap);

    if (swapped) {
        push(op);
    } else {
        begin_again(op, 0);
    }
}

static void on_etcd_silent(struct front *f, struct front_timer *timer)
{
    struct operation *op = FLY_CONTAINER(timer, struct operation, timer);

    (void)f;
    store_give_up(&op->swap);
    fail(op, true, "etcd does not answer, and may have lost its quorum");
}

static void on_offered(struct reconciler *r, struct gather *g)
{
    (void)table_merge(&r->table, g->offered);
    push(FLY_CONTAINER(g, struct operation, gather));
}

/* Without etcd, the other peers store a change before this node does. If only this node had it and
 * then crashed, the change could later supersede one that the next coordinator has acknowledged. */
static void offer(struct operation *op, struct fly_bytes record)
{
    gather_free(&op->gather);
    gather_add(&op->gather, op->name, op->owner);
    op->gather.with_records = true;
    op->gather.offered = record;
    op->stage = OFFERING;
    gather_begin(op->r, &op->gather, on_offered);
}

static void commit(struct operation *op, const struct app_draft *d)
{
    struct reconciler *r = op->r;

    free(op->packed);
    op->packed = malloc(fly__v1__app__get_packed_size(&d->app) + 1);
    FLY_CHECK(op->packed != NULL);
    const struct fly_bytes record = {op->packed, fly__v1__app__pack(&d->app, op->packed)};
    op->packed_size = record.size;
    if (record.size > TABLE_RECORD_SIZE) {
        fail(op, false, "the app's record would exceed 512 KB");
        return;
    }
    if (r->table.count >= TABLE_RECORDS_MAX && table_find(&r->table, op->name, op->owner) == NULL) {
        fail(op, false, "the cluster is limited to 65,536 apps, including destroyed ones");
        return;
    }
    for (size_t i = 0; i < d->event_count; i++) {
        fly_log_info("app.event", F_STR("app", op->name), F_STR("owner", op->owner),
                     F_STR("text", d->events[i].text));
    }
    const bool guarded = store_guards(r, apps_find(r->f, op->owner, op->name));
    if (!guarded && op->request != NULL) {
        offer(op, record);
        return;
    }
    if (!guarded) {
        (void)table_merge(&r->table, record);
        push(op);
        return;
    }
    op->stage = SWAPPING;
    op->swap = (struct store_swap){.r = r, .record = record, .done = on_swapped};
    front_timer_set(r->f, &op->timer, COMMIT_MS, on_etcd_silent);
    store_swap(&op->swap, op->name, op->owner);
}

/* --- what an operation claims for its app --- */

static bool deploys(const struct operation *op)
{
    return op->request != NULL && op->request->change == FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
}

/* Before the gather of a deploy. */
static void ask_about_ports(struct operation *op)
{
    const Fly__V1__ChangeAppRequest *q = op->request;
    const Fly__V1__App *app = apps_resolve(op->r->f, &op->caller, q->owner, q->name);
    Fly__V1__App empty = FLY__V1__APP__INIT;

    empty.name = q->name;
    empty.owner = q->owner[0] != '\0' ? q->owner : op->caller.subject;
    op->gather.ports = app_ports_to_probe(op->r->f, app != NULL ? app : &empty, q->rollout->release,
                                          &op->gather.port_count, &op->gather.pool);
}

/* Changes of other apps run concurrently, so the records that they are committing count too. */
static struct ports_view all_records(struct operation *op)
{
    struct reconciler *r = op->r;
    struct app_coordinator_state *state = app_coordinator_state(r->f);
    struct ports_view view = app_ports_view(r->f, state->operation_count, &op->gather.pool);

    for (struct fly_list *at = state->operations.next; at != &state->operations; at = at->next) {
        const struct operation *other = FLY_CONTAINER(at, struct operation, link);
        if (other->stage == OFFERING || other->stage == SWAPPING) {
            app_ports_add_record(&view, other->packed, other->packed_size, &op->gather.pool);
        }
    }
    return view;
}

/* Checks a deploy's ports, and assigns the stable port and the private addresses. */
static bool claim_ports(struct operation *op, struct app_refusal *why)
{
    struct reconciler *r = op->r;
    struct gather *g = &op->gather;

    if (!r->draft->changed ||
        (!deploys(op) && (r->draft->app.port != 0 || !app_is_public(&r->draft->app)))) {
        return true;
    }
    struct ports_view view = all_records(op);
    for (size_t i = 0; i < g->target_count; i++) {
        app_ports_add_conflicts(&view, g->targets[i].reply, &g->pool);
    }
    if (deploys(op) && !ports_check(&view, &r->draft->app, why)) {
        return false;
    }
    ports_assign(&view, &r->draft->app);
    if (deploys(op)) {
        app_ports_assign_addresses(&view, r->draft, &g->pool);
    }
    return true;
}

/* --- decide --- */

static struct app_view begin_draft(struct operation *op)
{
    struct reconciler *r = op->r;
    const struct app_entry *entry = table_find(&r->table, op->name, op->owner);

    if (entry != NULL) {
        draft_begin(r->draft, entry->app);
    } else {
        draft_begin_empty(r->draft, op->owner, op->name);
    }
    struct app_view view = gather_view(r, &op->gather, &r->draft->app);
    view.beside = deploys(op) ? op->request->beside : NULL;
    return view;
}

static void decide_plan(struct operation *op)
{
    const struct app_view view = begin_draft(op);

    free(op->packed);
    op->packed = NULL;
    if (app_plan(op->r->draft, &view, op->timers) || destroyed_trim(op->r->draft, view.step_id)) {
        (void)claim_ports(op, NULL); /* for an adopted app */
        commit(op, op->r->draft);
    } else {
        finish(op, NULL);
    }
}

static void decide_withdrawal(struct operation *op)
{
    const struct app_view view = begin_draft(op);

    if (op->r->draft->app.step_id == op->step_id &&
        standbys_withdraw(op->r->draft, &view, op->group, op->withdrawal)) {
        commit(op, op->r->draft);
    } else {
        finish(op, NULL);
    }
}

static void on_counted(struct uses *uses)
{
    struct operation *op = FLY_CONTAINER(uses->used, struct operation, used);

    op->counted = true;
    begin_again(op, 0);
}

static void count_uses(struct operation *op)
{
    op->stage = COUNTING;
    op->subject = op->owner;
    op->uses = malloc(sizeof *op->uses);
    FLY_CHECK(op->uses != NULL);
    *op->uses = (struct uses){.front = op->r->f,
                              .done = on_counted,
                              .subjects = &op->subject,
                              .used = &op->used,
                              .count = 1};
    front_uses_count(op->uses);
}

static void decide_change(struct operation *op)
{
    struct reconciler *r = op->r;
    const Fly__V1__ChangeAppRequest *q = op->request;
    const Fly__V1__App *app = apps_resolve(r->f, &op->caller, q->owner, q->name);
    struct decision decision = {.request = q, .user = &op->caller, .used = op->used};
    struct refusal refusal;
    struct quota quota;

    (void)fly_copy_string(op->owner, sizeof op->owner,
                          app != NULL           ? app->owner
                          : q->owner[0] != '\0' ? q->owner
                                                : op->caller.subject);
    if (front_quota_of(r->f, op->owner, &quota) && !op->counted) {
        count_uses(op);
        return;
    }
    decision.quota = quota.max;
    const bool undecided = op->counted && op->uses != NULL && front_uses_undecided(op->uses);
    if (undecided) { /* only a change that adds nothing can go on */
        (void)quota_add(&decision.used, &quota.max);
    }
    const struct app_view view = begin_draft(op);
    if (deploys(op)) {
        const struct ports_view all = all_records(op);
        decision.records = (struct app_records){all.apps, all.app_count, apps_synced(r->f)};
    }
    message_free(op->reply);
    op->reply = decide(r, &view, &decision, &refusal);
    if (op->reply == NULL && undecided && refusal.reason == FLY__V1__REASON__REASON_QUOTA) {
        front_uses_say_undecided(op->uses, &refusal);
    }
    struct app_refusal why;
    if (op->reply != NULL && !claim_ports(op, &why)) {
        refusal_set(&refusal, why.status, why.reason, false, why.hint, "%s", why.text);
        refusal.advice = why.advice;
        finish(op, &refusal);
        return;
    }
    if (op->reply == NULL || q->dry_run) {
        finish(op, op->reply == NULL ? &refusal : NULL);
    } else if (r->draft->changed) {
        const struct app_entry *stored = table_find(&r->table, op->name, op->owner);
        if (!destroyed_note(&view, r->domains, stored != NULL ? stored->app : NULL, &r->draft->app,
                            q->purge, &op->gather.pool)) {
            refusal_set(&refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "delete the app permanently with --purge",
                        "%s was not destroyed: its record is too large for the trash", op->name);
            finish(op, &refusal);
            return;
        }
        summaries_note(r->f, stored != NULL ? stored->app : NULL, r->draft, q, &op->gather.pool);
        commit(op, r->draft);
    } else {
        push(op); /* a repeated request */
    }
}

/* Whether another record of the unit is being committed, on which the decision may depend. */
static bool awaits_unit(const struct operation *op)
{
    for (size_t i = 1; i < op->gather.key_count; i++) {
        const struct operation *other = first_on(op->r, op->gather.keys[i]->name);
        if (other != NULL && (other->stage == OFFERING || other->stage == SWAPPING)) {
            return true;
        }
    }
    return false;
}

static void on_gathered(struct reconciler *r, struct gather *g)
{
    struct operation *op = FLY_CONTAINER(g, struct operation, gather);

    if (r->closed || !members_coordinates(r)) {
        fail(op, op->packed != NULL, "this node no longer coordinates apps");
    } else if (op->request != NULL && store_is_silent(r)) {
        fail(op, op->packed != NULL, "etcd does not answer, and may have lost its quorum");
    } else if (gather_is_contested(r, g) || awaits_unit(op)) {
        begin_again(op, CONTEST_MS);
    } else if (op->request != NULL) {
        decide_change(op);
    } else {
        decide_plan(op);
    }
}

static void start(struct front *f, struct front_timer *timer)
{
    struct operation *op = FLY_CONTAINER(timer, struct operation, timer);
    struct reconciler *r = op->r;

    if (r->closed || f->stopping || fly_clock_boot_ms() >= op->until_ms) {
        fail(op, op->packed != NULL,
             f->stopping ? "the node is stopping" : "the nodes do not agree on a coordinator yet");
        return;
    }
    if (op->group != 0) {
        decide_withdrawal(op);
        return;
    }
    op->stage = GATHERING;
    gather_add(&op->gather, op->name, op->request != NULL ? "" : op->owner);
    op->gather.with_records = true;
    op->gather.pushed = op->request == NULL ? table_find(&r->table, op->name, op->owner) : NULL;
    gather_add_unit(r, &op->gather, op->name);
    if (deploys(op)) {
        ask_about_ports(op);
    }
    gather_begin(r, &op->gather, on_gathered);
}

static struct operation *add(struct reconciler *r, const char *name)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);
    struct operation *op = calloc(1, sizeof *op);

    FLY_CHECK(op != NULL);
    op->r = r;
    op->until_ms = fly_clock_boot_ms() + (int64_t)2 * COMMIT_MS;
    (void)fly_copy_string(op->name, sizeof op->name, name);
    if (first_on(r, name) == NULL) {
        front_timer_set(r->f, &op->timer, 0, start);
    }
    fly_list_append(&state->operations, &op->link);
    state->operation_count++;
    return op;
}

void operation_change(struct reconciler *r, struct rpc_call *call,
                      const Fly__V1__ChangeAppRequest *request, const struct gate_peer *user,
                      operation_answer *answer)
{
    const uint64_t ticket = app_coordinator_state(r->f)->operation_count < OPERATIONS_MAX
                                ? front_slot_take(&r->f->served, call)
                                : 0;

    if (ticket == 0) {
        front_refuse_overloaded(call, "changes of apps");
        return;
    }
    struct operation *op = add(r, request->name);
    op->request = message_copy(&request->base);
    op->caller = *user;
    op->ticket = ticket;
    op->answer = answer;
}

void operation_plan(struct reconciler *r, const char *name, const char *owner,
                    struct app_timers *timers, operation_planned *done, void *user)
{
    struct operation *op = add(r, name);

    (void)fly_copy_string(op->owner, sizeof op->owner, owner);
    op->timers = timers;
    op->planned = done;
    op->user = user;
}

static bool is_withdrawing(const struct reconciler *r, uint64_t group)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);

    for (struct fly_list *at = state->operations.next; at != &state->operations; at = at->next) {
        const struct operation *op = FLY_CONTAINER(at, struct operation, link);
        if (op->group == group && op->stage != PUSHING) {
            return true;
        }
    }
    return false;
}

void operation_withdraw(struct reconciler *r, const Fly__V1__App *app, uint64_t id,
                        enum withdrawal withdrawal)
{
    if (r->closed || r->f->stopping || is_withdrawing(r, id)) {
        return;
    }
    struct operation *op = add(r, app->name);
    (void)fly_copy_string(op->owner, sizeof op->owner, app->owner);
    op->group = id;
    op->withdrawal = withdrawal;
    op->step_id = app->step_id;
    front_timer_set(r->f, &op->timer, 0, start);
}

void operation_close(struct reconciler *r)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);

    for (struct fly_list *at = state->operations.next, *next = NULL; at != &state->operations;
         at = next) {
        struct operation *op = FLY_CONTAINER(at, struct operation, link);
        next = at->next;
        if (op->stage == SWAPPING) {
            on_etcd_silent(r->f, &op->timer);
        }
    }
}
