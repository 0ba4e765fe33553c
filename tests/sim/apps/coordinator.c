/* coordinator - the shell around app_change and app_plan: gather, decide, commit and push. */
#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/decide/status.h"
#include "tests/sim/apps/parts.h"

enum { PLAN_EVERY_MS = 200, PLAN_SLOWLY_MS = 1000 };

struct work {
    struct world *w;
    int node;
    int app;
    struct operation *op;
};

static const struct version *own_record(const struct work *k)
{
    return k->w->nodes[k->node].m.records[k->app].version;
}

static void finish(const struct work *k, enum outcome outcome)
{
    const struct version *record = own_record(k);
    const bool rolls = record != NULL && record->app->rollout != NULL;

    if (k->op->user != NULL) {
        k->op->user->outcome = outcome;
    }
    k->op->user = NULL;
    k->op->stage = STAGE_IDLE;
    k->op->plan_ms = k->w->now_ms + (rolls ? PLAN_EVERY_MS : PLAN_SLOWLY_MS);
}

/* --- exchanges with all live nodes --- */

/* A change reads the peers first. The record goes out with its push, or with the next plan. */
static void exchange(const struct work *k, enum stage stage)
{
    k->op->stage = stage;
    if (stage != STAGE_OFFER) {
        k->op->sent = stage == STAGE_PUSH || k->op->user == NULL ? own_record(k) : NULL;
    }
    k->op->asked_ms = k->w->now_ms;
    for (int i = 0; i < k->w->node_count; i++) {
        k->op->calls[i].state = CALL_IDLE;
        if (i != k->node && node_sees(k->w, k->node, i) &&
            (k->w->nodes[i].peer || (k->op->sent != NULL && stage != STAGE_OFFER))) {
            call_send(k->w, &k->op->calls[i]);
        }
    }
}

/* Returns whether every call has ended. The node's own report comes last. */
static bool await_exchange(const struct work *k)
{
    struct world *w = k->w;
    bool open = false;

    for (int i = 0; i < w->node_count; i++) {
        struct call *call = &k->op->calls[i];
        const bool early = !w->nodes[i].peer && !records_are_durable(w, k->node, k->app);
        if (!early && call_advance(w, call, k->node, i)) {
            records_receive(w, i, k->app, k->op->sent);
        }
        if (call->state == CALL_ARRIVED && node_reaches(w, i, k->node) &&
            records_are_durable(w, i, k->app)) {
            report_fill(w, i, k->app, &k->op->answers[i]);
            call_reply(w, call);
            (void)call_advance(w, call, k->node, i);
        }
        if (call->state == CALL_DONE && w->nodes[i].peer) {
            records_receive(w, k->node, k->app, k->op->answers[i].version);
        }
        open = open || call_is_open(call);
    }
    if (open || !records_are_durable(w, k->node, k->app)) {
        return false;
    }
    report_fill(w, k->node, k->app, &k->op->answers[k->node]);
    return true;
}

/* --- the decision --- */

static bool has_rival(const struct work *k)
{
    for (int i = 0; i < k->w->node_count; i++) {
        if (k->op->calls[i].state == CALL_DONE && k->op->answers[i].coordinates) {
            return true;
        }
    }
    return false;
}

static bool apply_change(const struct work *k, struct app_draft *d, const struct app_view *v)
{
    static const struct app_caller caller = {
        .subject = OWNER, .token = "token", .region = "", .name_taken = ""};
    static struct app_planned planned;
    const Fly__V1__ChangeAppRequest *request = &k->op->user->request;
    struct app_refusal refusal;

    REQUIRE(k->w, app_change_check(request, &refusal), "a valid request was refused: %s",
            refusal.text);
    if (app_change(d, v, request, &caller, &planned, &refusal)) {
        cover_if(!d->changed, COVER_REPEATED);
        return true;
    }
    trace(k->w, "%s n%d refuses: %s", d->app.name, k->node, refusal.text);
    cover_if(refusal.reason == FLY__V1__REASON__REASON_BUSY, COVER_BUSY);
    check_room_refusal(k->w, &d->app, k->op->user, &refusal);
    REQUIRE(k->w,
            k->w->faults != 0 || k->w->host_cores < HOST_CORES || v->host_count == 1 ||
                refusal.reason != FLY__V1__REASON__REASON_REGION_FULL,
            "a cluster with free capacity refused a change: %s", refusal.text);
    return false;
}

/* The node's table has the new record. */
static void publish(const struct work *k)
{
    if (k->op->user != NULL) {
        exchange(k, STAGE_PUSH);
    } else {
        exchange(k, STAGE_GATHER);
    }
}

static void decide(const struct work *k)
{
    static struct view view;
    struct world *w = k->w;
    struct operation *op = k->op;
    struct answer *answers[NODES_MAX] = {NULL};
    const struct version *base = own_record(k);

    if (has_rival(k) || node_coordinator(w, k->node) != k->node) {
        cover_if(op->user != NULL, COVER_RIVAL);
        finish(k, OUTCOME_UNKNOWN);
        return;
    }
    for (int i = 0; i < w->node_count; i++) {
        answers[i] = i == k->node || op->calls[i].state == CALL_DONE ? &op->answers[i] : NULL;
    }
    view_fill(w, k->node, answers, &view);
    view.v.age_ms = w->now_ms - op->asked_ms;
    struct app_draft *d = version_draft(w, k->app, base);
    if (op->user != NULL ? !apply_change(k, d, &view.v) : !app_plan(d, &view.v, &op->timers)) {
        finish(k, OUTCOME_REFUSED);
    } else if (!d->changed) {
        publish(k);
    } else {
        op->sent = check_decision(w, k->node, k->app, base, &d->app, op->user, &view.v);
        op->etcd_reply = op->in_etcd;
        if (w->etcd) {
            op->stage = STAGE_COMMIT;
            call_send(w, &op->calls[ETCD]);
        } else if (op->user != NULL) {
            exchange(k, STAGE_OFFER);
        } else {
            records_receive(w, k->node, k->app, op->sent);
            publish(k);
        }
    }
}

/* A compare-and-swap. `etcd_reply` is the expected value, and then the value that etcd holds. */
static void await_commit(const struct work *k)
{
    struct operation *op = k->op;
    struct app *app = &k->w->apps[k->app];
    struct call *call = &op->calls[ETCD];

    if (call_advance(k->w, call, k->node, ETCD)) {
        app->in_etcd = app->in_etcd == op->etcd_reply ? op->sent : app->in_etcd;
        op->etcd_reply = app->in_etcd;
        call_reply(k->w, call);
    }
    if (call->state == CALL_FAILED) {
        finish(k, OUTCOME_UNKNOWN);
    } else if (call->state == CALL_DONE) {
        op->in_etcd = op->etcd_reply;
        records_receive(k->w, k->node, k->app, op->in_etcd);
        if (op->in_etcd == op->sent) {
            publish(k);
        } else {
            cover(COVER_CONFLICT);
            exchange(k, STAGE_GATHER);
        }
    }
}

/* The node's record now includes whatever the peers replied to the push. */
static void acknowledge(const struct work *k)
{
    const Fly__V1__App *record = own_record(k)->app;
    struct app *app = &k->w->apps[k->app];
    const bool prevails = app_has_change(record, k->op->user->request.id);

    if (prevails && record->generation > app->destroyed_below) {
        app->destroyed_below = record->generation;
    }
    finish(k, prevails ? OUTCOME_ACKNOWLEDGED : OUTCOME_UNKNOWN);
}

/* --- the loop --- */

static bool needs_plan(const struct work *k)
{
    static struct view view;
    struct answer *const none[NODES_MAX] = {NULL};

    if (k->op->attention || own_record(k) == NULL) {
        return k->op->attention;
    }
    view_fill(k->w, k->node, none, &view);
    return !app_is_steady(own_record(k)->app, &view.v);
}

bool coordinator_accept(struct world *w, int node, struct user *user)
{
    const struct work k = {w, node, user->app, &w->nodes[node].m.operations[user->app]};

    if (node_coordinator(w, node) != node || k.op->stage != STAGE_IDLE) {
        return false;
    }
    k.op->user = user;
    exchange(&k, STAGE_GATHER);
    return true;
}

void coordinator_tick(struct world *w, int node)
{
    for (int app = 0; app < APPS; app++) {
        struct operation *op = &w->nodes[node].m.operations[app];
        const struct work k = {w, node, app, op};
        if (op->stage == STAGE_IDLE && op->plan_ms <= w->now_ms &&
            node_coordinator(w, node) == node) {
            op->plan_ms = w->now_ms + PLAN_EVERY_MS;
            if (needs_plan(&k)) {
                op->attention = false;
                exchange(&k, STAGE_GATHER);
            }
        }
        if (op->stage == STAGE_GATHER && await_exchange(&k)) {
            decide(&k);
        }
        if (op->stage == STAGE_OFFER && await_exchange(&k)) {
            records_receive(w, node, app, op->sent);
            publish(&k);
        }
        if (op->stage == STAGE_COMMIT) {
            await_commit(&k);
        }
        if (op->stage == STAGE_PUSH && await_exchange(&k)) {
            acknowledge(&k);
        }
    }
}
