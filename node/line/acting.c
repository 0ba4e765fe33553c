#include "node/line/acting.h"

#include <sodium.h>
#include <stdlib.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/cluster/core/catalog/places.h"
#include "node/line/acting_parts.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"

enum {
    AGE_MAX_MS = 1000, /* of a decision: no event tells of a host's memory, or of a quota's use */
    PAUSE_MIN_MS = 2,
    PAUSE_FACTOR = 5,
    WAKE_BATCH_MAX = 512,
    WAKE_MS = 2000,
    WAKE_AGAIN_MS = 50,
};

static uint64_t random_id(void)
{
    uint64_t id = 0;

    while (id == 0) {
        randombytes_buf(&id, sizeof id);
    }
    return id;
}

/* No arrival is dated before an earlier one, so a wrong date would outlast the clock's jump. */
struct line_ticket acting_arrive(struct acting *a, const struct read_demand *read,
                                 struct line_now now)
{
    const struct steady_clock clock = clock_watch_steady();
    struct line_now steady = now;

    if (llabs(now.wall_ms - clock.last.wall_ms) <= TIMELINE_JUMP_MS) { /* the cluster follows it */
        steady.wall_ms += clock.wall_ms - clock.last.wall_ms;
    }
    struct line_ticket ticket = line_arrive(&a->line, random_id(), read->digest, steady);

    ticket.renewed_ms = now.wall_ms;
    return ticket;
}

struct acting *acting_create(struct front *f, struct occupancy *occupancy, int64_t now_ms)
{
    struct acting *a = calloc(1, sizeof *a);

    FLY_CHECK(a != NULL);
    a->front = f;
    a->occupancy = occupancy;
    a->wake_ms = LINE_NEVER;
    line_open(&a->line, (uint32_t)random_id() | 1, now_ms);
    return a;
}

void acting_destroy(struct acting *a)
{
    if (a == NULL) {
        return;
    }
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, NULL)) {
        line_remove(&a->line, &p->core);
        place_destroy(p);
    }
    view_clear(&a->view);
    occupancy_clear(a->occupancy);
    free(a);
}

/* --- decisions --- */

/* Cheap enough for each tick of the loop. */
static void read_changes(struct acting *a)
{
    const bool has_new_layout = view_update(&a->view, a->front, a->occupancy);
    const uint64_t *wanted = line_view_wanted(&a->view.core);
    const bool has_changes =
        catalog_change_count(a->front->config.catalog) != a->occupancy->changes;

    if (occupancy_follow(a->occupancy, wanted, a->view.core.count) || has_new_layout ||
        (has_changes && a->awaits_quota)) {
        a->has_changed = true;
    }
}

void acting_follow(struct acting *a)
{
    read_changes(a);
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        place_size_sets(p, &a->view.core);
    }
    line_find_wanted(&a->line, &a->view.core);
}

/* Returns whether a place has a quota, whose plan then depends on the VMs of all machines. */
static bool count_quotas(struct acting *a)
{
    bool has_quotas = false;

    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        p->core.at_quota = allowance_count(&p->allowance, a->front, &p->core);
        has_quotas = has_quotas || p->core.quota != NULL;
    }
    return has_quotas;
}

/* When the last decision ceases to hold, apart from the line's own reasons. */
static int64_t outdated_ms(const struct acting *a)
{
    return a->has_changed ? 0 : earlier_ms(a->decided_ms + AGE_MAX_MS, a->occupancy->due_ms);
}

/* Gives the line all that a decision or a look reads. */
static void prepare(struct acting *a, int64_t now_ms)
{
    acting_follow(a);
    occupancy_fetch(a->occupancy, count_quotas(a) ? NULL : line_view_wanted(&a->view.core), now_ms);
    a->awaits_quota = false;
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        p->core.at_quota =
            p->core.at_quota ||
            (a->awaits_quota && allowance_is_saved(&a->line, &a->view.core, &p->core, now_ms));
        a->awaits_quota = a->awaits_quota || p->core.at_quota;
    }
}

void acting_decide(struct acting *a, int64_t now_ms)
{
    const int64_t start_ms = fly_clock_boot_ms();

    read_changes(a);
    if (now_ms < earlier_ms(a->line.due_ms, outdated_ms(a))) {
        return;
    }
    prepare(a, now_ms);
    line_decide(&a->line, &a->view.core, now_ms);
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        p->knows_turn = p->knows_turn && p->core.turn;
        a->wake_ms = p->core.turn && !p->knows_turn ? now_ms : a->wake_ms;
    }
    a->has_changed = false;
    a->decided_ms = now_ms;
    a->pause_ms = PAUSE_MIN_MS + PAUSE_FACTOR * (fly_clock_boot_ms() - start_ms);
}

static bool has_place(const struct acting *a, const char *subject)
{
    const uint64_t user = line_user_id(subject);
    const struct place *p = next_place(a, NULL);

    while (p != NULL && p->core.user != user) {
        p = next_place(a, p);
    }
    return p != NULL;
}

bool acting_look(struct acting *a, struct place *p, bool uses_turn, int64_t now_ms)
{
    const bool may_be_simple = now_ms >= a->line.quiet_until_ms && p->core.assignment == NULL;

    p->core.turn = true;
    if (may_be_simple && a->line.count == 0) {
        return false;
    }
    acting_follow(a);
    place_size_sets(p, &a->view.core);
    if (!line_competes(&a->view.core, &p->core) && may_be_simple &&
        !(p->allowance.has_quota && has_place(a, p->core.subject))) {
        return false;
    }
    if (uses_turn && has_place(a, p->core.subject)) {
        acting_decide(a, now_ms);
        line_use_turn(&a->line, &a->view.core, &p->core);
    }
    prepare(a, now_ms);
    (void)allowance_count(&p->allowance, a->front, &p->core);
    p->core.at_quota = allowance_is_saved(&a->line, &a->view.core, &p->core, now_ms);
    return line_look(&a->line, &a->view.core, &p->core, now_ms) ||
           (!p->core.turn && occupancy_is_loading(a->occupancy));
}

/* --- waking --- */

/* A lost call only delays the turn, until the waiter asks again by itself. */
static void on_woken(void *user, uint64_t context, struct rpc_reply *reply)
{
    (void)user;
    (void)context;
    rpc_reply_fini(reply);
}

/* Wakes `first`, and the later places of its edge. False: there is no link to that edge yet. */
static bool wake_edge(struct acting *a, struct place *first)
{
    Fly__V1__WakeRequest request = FLY__V1__WAKE_REQUEST__INIT;
    const struct remote_call remote = {
        .to = directory_member(a->front->config.directory, &first->edge),
        .method = &rpc_line_nodes_wake,
        .request = &request.base,
        .timeout_ms = WAKE_MS};
    struct place *woken[WAKE_BATCH_MAX];
    uint64_t ids[WAKE_BATCH_MAX];

    for (struct place *p = first; p != NULL && request.n_places < WAKE_BATCH_MAX;
         p = next_place(a, p)) {
        if (p->core.turn && !p->knows_turn && node_id_equal(&p->edge, &first->edge)) {
            woken[request.n_places] = p;
            ids[request.n_places++] = p->core.ticket.place;
        }
    }
    request.places = ids;
    const bool sent = front_send(a->front, &remote, on_woken, NULL, 0);
    for (size_t i = 0; sent && i < request.n_places; i++) {
        woken[i]->knows_turn = true;
    }
    return sent;
}

static int64_t decision_deadline(const struct acting *a)
{
    const int64_t rested_ms = a->decided_ms + a->pause_ms;

    return earlier_ms(a->line.due_ms, outdated_ms(a) > rested_ms ? outdated_ms(a) : rested_ms);
}

void acting_tick(struct acting *a, struct owner_now now,
                 void (*wake_here)(struct front *f, uint64_t place))
{
    for (struct line_place *p = NULL; (p = line_expire(&a->line, now.boot_ms)) != NULL;) {
        place_destroy(place_of(p));
    }
    if (a->line.count == 0) {
        return;
    }
    read_changes(a);
    if (now.boot_ms >= decision_deadline(a)) {
        acting_decide(a, now.boot_ms);
    }
    if (now.boot_ms < a->wake_ms) {
        return;
    }
    a->wake_ms = LINE_NEVER;
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        if (!p->core.turn || p->knows_turn) {
            continue;
        }
        if (node_id_equal(&p->edge, &a->front->config.identity->credential.id)) {
            p->knows_turn = true;
            wake_here(a->front, p->core.ticket.place);
        } else if (!wake_edge(a, p)) {
            a->wake_ms = now.boot_ms + WAKE_AGAIN_MS;
        }
    }
}

int64_t acting_deadline(const struct acting *a)
{
    if (a->line.count == 0) {
        return INT64_MAX;
    }
    /* An event may have arrived after this feature's tick. */
    const bool has_news = catalog_change_count(a->front->config.catalog) != a->occupancy->changes;

    return has_news ? 0
                    : earlier_ms(earlier_ms(decision_deadline(a), a->line.expiry_ms), a->wake_ms);
}

struct line *acting_line(struct acting *a)
{
    return &a->line;
}
