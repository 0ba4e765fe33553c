/* status - the living tenders of all edges, and the machines that none of them looks after. */
#include <stdlib.h>

#include "fly/v1/tending.rpc.h"
#include "fly/v1/tending_nodes.rpc.h"
#include "node/server/forward.h"
#include "node/server/pool.h"
#include "node/tending/feature_state.h"
#include "proto/base/check.h"
#include "proto/model/machine.h"
#include "proto/model/machine_labels.h"

enum {
    NAMED_MAX = 8,
    SILENT_MAX = 64,
    EDGE_MS = 1500,
    CLEANING_GRACE_MS = 60000,
    DOWN_GRACE_MS = 3600000,
    CHECKS_FRESH_MS = 15000, /* a tender that was stopped for a repair still counts as alive */
    FIGURES_MS = 600000,
};

struct survey {
    struct fanout fan;
    uint64_t cookie; /* 0: it is for the figures */
    struct pool pool;
    Fly__V1__TendingStatusReply reply;
    Fly__V1__Tender *tenders[TENDERS_MAX];
    char *silent[SILENT_MAX];
    char *untended[NAMED_MAX];
    Fly__V1__Machine *overdue[NAMED_MAX];
};

/* A process that has moved to another edge counts once. */
static void add_tender(struct survey *s, const Fly__V1__Tender *from)
{
    size_t at = 0;

    while (at < s->reply.n_tenders && s->tenders[at]->id != from->id) {
        at++;
    }
    if (at == TENDERS_MAX ||
        (at < s->reply.n_tenders && s->tenders[at]->silent_ms < from->silent_ms)) {
        return;
    }
    Fly__V1__Tender *to = pool_message(&s->pool, &fly__v1__tender__descriptor);
    to->id = from->id;
    to->where = pool_text(&s->pool, from->where);
    to->subject = pool_text(&s->pool, from->subject);
    to->cleans = from->cleans;
    to->checks = from->checks;
    to->silent_ms = from->silent_ms;
    if (from->silent_ms < CHECKS_FRESH_MS) {
        to->failing_checks = from->failing_checks;
        to->unrunnable_checks = from->unrunnable_checks;
    }
    s->tenders[at] = to;
    s->reply.n_tenders += at == s->reply.n_tenders;
}

static struct survey *survey_create(const struct front *f, int64_t now_ms)
{
    struct tending_state *state = tending_state(f);
    struct survey *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    fly__v1__tending_status_reply__init(&s->reply);
    s->reply.tenders = s->tenders;
    s->reply.silent = s->silent;
    s->reply.untended = s->untended;
    s->reply.overdue = s->overdue;
    for (struct tender *t = state->tenders; t < state->tenders + state->tender_places; t++) {
        if (tender_is_alive(t, now_ms)) {
            add_tender(s, &(Fly__V1__Tender){.id = t->id,
                                             .where = t->where,
                                             .subject = t->subject,
                                             .cleans = t->cleans,
                                             .checks = t->checks,
                                             .failing_checks = t->failing_checks,
                                             .unrunnable_checks = t->unrunnable_checks,
                                             .silent_ms = (uint32_t)(now_ms - t->seen_ms)});
        }
    }
    return s;
}

static void survey_destroy(struct survey *s)
{
    pool_free(&s->pool);
    free(s);
}

static bool is_untended(const struct survey *s, const struct catalog_machine *m)
{
    bool needs_check = m->care->state == CARE_DOWN;
    bool needs_cleaner = m->care->clean_s != 0 || m->care->phase != CARE_IDLE;

    for (size_t i = 0; i < s->reply.n_tenders && (needs_check || needs_cleaner); i++) {
        if (where_matches(s->tenders[i]->where, m->labels, m->name)) {
            needs_check = needs_check && !s->tenders[i]->checks;
            needs_cleaner = needs_cleaner && !s->tenders[i]->cleans;
        }
    }
    return needs_check || needs_cleaner;
}

/* An admin who has cordoned a machine knows of its trouble. */
static bool is_overdue(const struct catalog_machine *m, int64_t wall_ms)
{
    const int64_t allowed_ms = m->care->state == CARE_DOWN
                                   ? DOWN_GRACE_MS
                                   : (int64_t)m->care->clean_s * 1000 + CLEANING_GRACE_MS;

    return m->care->state != CARE_NONE && !(m->cordoned && m->care->state == CARE_DOWN) &&
           wall_ms - m->care->since_ms > allowed_ms;
}

static void review_machine(struct survey *s, const struct catalog_machine *m, int64_t wall_ms)
{
    if (is_untended(s, m) && s->reply.untended_count++ < NAMED_MAX) {
        s->untended[s->reply.n_untended++] = pool_text(&s->pool, m->name);
    }
    if (is_overdue(m, wall_ms) && s->reply.overdue_count++ < NAMED_MAX) {
        Fly__V1__Machine *to = pool_message(&s->pool, &fly__v1__machine__descriptor);
        to->name = pool_text(&s->pool, m->name);
        to->state = pool_text(&s->pool, MACHINE_STATUS(m, true).state);
        to->clean_s = m->care->clean_s;
        to->care = care_message_fill(pool_take(&s->pool, 1, sizeof(struct care_message)), m->care);
        s->overdue[s->reply.n_overdue++] = to;
    }
}

/* A silent edge may have the missing tender, and an edge that is cut off has an old catalog. */
static void keep_figures(const struct front *f, const struct survey *s)
{
    struct tending_state *state = tending_state(f);
    const bool is_complete = s->reply.n_silent == 0 && !tending_is_cut_off(f);

    state->figures = (struct tending_figures){.untended = s->reply.untended_count,
                                              .overdue = s->reply.overdue_count};
    for (size_t i = 0; i < s->reply.n_tenders; i++) {
        state->figures.failing_tenders +=
            s->tenders[i]->failing_checks > 0 || s->tenders[i]->unrunnable_checks > 0;
    }
    state->figures_until_ms = is_complete ? host_now().boot_ms + FIGURES_MS : 0;
    state->surveys = false;
}

static void on_done(struct fanout *fan)
{
    struct survey *s = FLY_CONTAINER(fan, struct survey, fan);
    const struct front *f = fan->front;
    struct rpc_call *call = s->cookie != 0 ? front_slot_give(&fan->front->served, s->cookie) : NULL;
    const int64_t wall_ms = front_wall_ms(f, host_now());
    uint32_t tags[STREAMS_MAX];
    const uint32_t count = call != NULL || s->cookie == 0 ? front_slices_from(f, 0, tags) : 0;
    struct catalog_machine m;

    for (uint32_t i = 0; i < count; i++) {
        for (uint64_t at = 0; catalog_machine_next(f->config.catalog, tags[i], &at, &m);) {
            review_machine(s, &m, wall_ms);
        }
    }
    for (size_t i = 0; i < s->reply.n_tenders; i++) {
        s->tenders[i]->id = 0; /* another caller could replace the tender's entry with it */
    }
    if (call != NULL) {
        rpc_call_reply(call, &s->reply.base);
    } else if (s->cookie == 0) {
        keep_figures(f, s);
    }
    survey_destroy(s);
}

static void add_silent(struct survey *s, char *name)
{
    if (s->reply.n_silent < SILENT_MAX) {
        s->silent[s->reply.n_silent++] = name;
    }
}

static void on_reply(struct fanout *fan, uint64_t name, const struct rpc_reply *reply)
{
    struct survey *s = FLY_CONTAINER(fan, struct survey, fan);
    const Fly__V1__TendersReply *told = (const Fly__V1__TendersReply *)reply->message;

    if (reply->status != FLY_OK) {
        add_silent(s, (char *)(uintptr_t)name);
        return;
    }
    for (size_t i = 0; i < told->n_tenders; i++) {
        add_tender(s, told->tenders[i]);
    }
}

static void survey_edges(struct front *f, uint64_t cookie, int64_t now_ms)
{
    const Fly__V1__TendersRequest q = FLY__V1__TENDERS_REQUEST__INIT;
    const struct directory *d = f->config.directory;
    struct survey *s = survey_create(f, now_ms);

    s->cookie = cookie;
    s->fan = fanout_begin(f, on_reply, on_done);
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (m->self || m->state != GOSSIP_ALIVE || (m->credential.roles & NODE_ROLE_EDGE) == 0) {
            continue;
        }
        const struct remote_call remote = {.to = m,
                                           .method = &rpc_tending_nodes_tenders,
                                           .request = &q.base,
                                           .timeout_ms = EDGE_MS};
        char *name = pool_text(&s->pool, m->credential.name);
        if (!fanout_send(&s->fan, &remote, (uintptr_t)name)) {
            add_silent(s, name);
        }
    }
    fanout_release(&s->fan);
}

static void serve(struct front *f, const struct front_request *in)
{
    const uint64_t cookie = front_slot_take(&f->served, in->call);

    if (cookie == 0) {
        front_refuse_overloaded(in->call, "calls");
    } else {
        survey_edges(f, cookie, in->now.boot_ms);
    }
}

bool tending_read_figures(const struct front *f, struct owner_now now, struct tending_figures *out)
{
    struct tending_state *state = tending_state(f);
    const struct directory *d = f->config.directory;

    for (uint32_t i = 0; i < d->member_count && !state->surveys; i++) {
        state->wants_figures |=
            d->members[i].self && (d->members[i].credential.roles & NODE_ROLE_EDGE) != 0;
    }
    *out = state->figures;
    return now.boot_ms < state->figures_until_ms;
}

void tending_status_tick(struct front *f, struct owner_now now)
{
    struct tending_state *state = tending_state(f);

    if (state->wants_figures) {
        state->wants_figures = false;
        state->surveys = true;
        survey_edges(f, 0, now.boot_ms);
    }
}

static void serve_node(struct front *f, const struct front_request *in)
{
    Fly__V1__TendersReply reply = FLY__V1__TENDERS_REPLY__INIT;
    struct survey *s = survey_create(f, in->now.boot_ms);

    reply.n_tenders = s->reply.n_tenders;
    reply.tenders = s->tenders;
    rpc_call_reply(in->call, &reply.base);
    survey_destroy(s);
}

const struct front_method tending_status_methods[] = {
    {&rpc_tending_status, .scope = TENDING_SCOPES | TOKEN_SCOPE_READ, .route = ROUTE_EDGE,
     .handle = serve},
    {&rpc_tending_nodes_tenders, .roles = NODE_ROLE_EDGE, .handle = serve_node},
    {.method = NULL},
};
