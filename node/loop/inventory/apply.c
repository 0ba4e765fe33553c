/* apply - runs a round of reconcile.h whenever a slice's rows change, and then passes of claims.h.
 */
#include <stdio.h>
#include <string.h>

#include "node/admin/ledger_sync.h"
#include "node/admin/retired.h"
#include "node/cluster_file/cluster_file.h"
#include "node/loop/cluster/parts.h"
#include "node/loop/inventory/survey.h"
#include "node/server/feature.h"
#include "node/server/handler.h"
#include "node/slice/publish.h"
#include "proto/base/append.h"
#include "proto/base/log.h"
#include "proto/model/software.h"

enum {
    PAUSE_MS = 500,
    SHORT_PAUSE_MS = 10,
    ANSWER_MS = 10000, /* a starting node waits so long for the slices of living peers */
    CONFIRM_MS = 3000, /* and so long for the current version of the cluster's file */
};

/* --- rounds --- */

static struct row_versions read_versions(struct node *n, struct node_applying *a, int64_t now_ms)
{
    const struct cluster_file file = cluster_file_get(n->front);
    struct row_versions versions = {
        .file = file.version, .peer_rows = ledger_kind_version(front_ledger(n->front), LEDGER_ROW)};
    struct assign_peers peers;

    a->has_read_peers = a->has_read_peers || (survey_slices(n, a->tag, now_ms).complete &&
                                              front_ledger_has_read_peers(n->front));
    versions.current = file.current && a->has_read_peers;
    versions.peers = front_ledger_is_retired(n->front, a->tag);
    front_ledger_peers(n->front, &peers);
    for (uint32_t i = 0; i < peers.count; i++) {
        versions.peers = versions.peers * UINT64_C(0x100000001b3) + peers.slices[i] * UINT64_C(2) +
                         peers.cordoned[i];
    }
    return versions;
}

/* The caller owns the result. */
static struct inventory_known select_rows(struct node *n, struct node_applying *a)
{
    const struct cluster_file file = cluster_file_get(n->front);
    struct inventory_known known = {0};
    struct assign_peers peers;
    struct fly_error error;
    const struct assign_sources sources = {.state = host_state(a->host),
                                           .known = &known,
                                           .own = a->tag == n->tag ? &n->inventory : NULL,
                                           .cluster_rows = file.rows,
                                           .cluster_count = file.count,
                                           .ledger = front_ledger(n->front),
                                           .peers = &peers};

    if (sources.own != NULL && inventory_known_read(n->inventory.state, &known, &error) != FLY_OK) {
        fly_log_warn("inventory.not_kept", F_STR("error", error.text));
    }
    front_ledger_peers(n->front, &peers);
    assign_complete_known(&known, sources.ledger, sources.state);
    assignment_fini(&a->assignment);
    assign_rows(&sources, &a->assignment);
    return known;
}

static void begin_round(struct node *n, struct node_applying *a, int64_t now_ms)
{
    const struct row_versions versions = read_versions(n, a, now_ms);
    struct reconcile *r = a->reconcile;
    const struct reconcile_counts unreported = r->counts;
    const struct reconcile_terms terms = {
        .ledger = front_ledger(n->front),
        .alone = survey_slices(n, a->tag, now_ms).count == 0,
        .stands_in = a->tag != n->tag,
        .retired = front_ledger_is_retired(n->front, a->tag),
        .may_have_file = front_older_than(n->front, SOFTWARE_CLUSTER_FILE) == NULL,
        .has_file = versions.file != 0,
        .current = versions.current != 0,
        .repeats = a->repeats && versions.file == a->sources.file && !r->undecided};

    reconcile_end(r);
    reconcile_begin(r, &a->assignment.rows, select_rows(n, a), a->host, terms);
    if (a->report_ms != 0) {
        r->counts = unreported;
    }
    if (!terms.repeats) {
        a->report_ms = now_ms + ANSWER_MS;
    }
    a->sources = versions;
    a->repeats = true;
    a->published = 0;
    a->state = APPLY_ROUND;
}

/* --- passes --- */

static void publish(struct node *n, struct node_applying *a, int64_t wall_ms)
{
    struct ledger *l = front_ledger(n->front);
    const bool knows_rows = a->sources.peer_rows == ledger_kind_version(l, LEDGER_ROW);

    publish_machines(l, a->reconcile, a->pass.view.fresh, wall_ms);
    reconcile_end(a->reconcile);
    if (a->tag == n->tag && n->run != NULL) {
        publish_peer(l, a->reconcile, wall_ms);
        front_ledger_set_ready(n->front);
    }
    if (a->tag == n->tag && a->pass.view.heard) {
        publish_unowned(l, a->tag, &a->assignment, n->catalog, wall_ms);
    }
    if (knows_rows) { /* a peer's own rows are no news to it */
        a->sources.peer_rows = ledger_kind_version(l, LEDGER_ROW);
    }
    a->published = ledger_version(l);
}

static bool has_news(const struct node *n, const struct node_applying *a)
{
    return a->version != catalog_version(n->catalog) ||
           a->published != ledger_version(front_ledger(n->front));
}

static void begin_pass(struct node *n, struct node_applying *a, struct owner_now now)
{
    const struct other_slices others = survey_slices(n, a->tag, now.boot_ms);
    const struct duplicate_view before = a->pass.view;

    a->pass = (struct claims_pass){.view = {.catalog = n->catalog,
                                            .slice = a->tag,
                                            .heard = others.complete && others.unheard == 0,
                                            .fresh = others.complete && others.unread == 0}};
    if (a->published == 0 || has_news(n, a) || before.fresh != a->pass.view.fresh ||
        before.heard != a->pass.view.heard) {
        publish(n, a, now.wall_ms);
    }
    a->silent = others.unheard != 0 ? others.unheard : others.unread;
    a->version = catalog_version(n->catalog);
    a->changes = a->reconcile->changes;
    a->state = APPLY_PASS;
}

static bool expects_answer(const struct node *n, const struct node_applying *a, int64_t now_ms)
{
    if (a->reconcile->undecided && now_ms < a->report_ms - ANSWER_MS + CONFIRM_MS) {
        return true;
    }
    if (a->pass.waiting.unanswered == 0) {
        return false;
    }
    if (!streams_complete(n->streams)) {
        return true;
    }
    const struct gossip_member *home = directory_host(&n->directory, a->silent);
    const struct gossip_member *leader = directory_owner(&n->directory, a->silent);
    return (home != NULL && home->state == GOSSIP_ALIVE) ||
           (leader != NULL && leader->state == GOSSIP_ALIVE);
}

static void describe_waiting(struct node_applying *a)
{
    const struct claims_waiting *w = &a->pass.waiting;
    char text[sizeof a->waiting] = "";
    size_t used = 0;

    if (w->count > 0) {
        fly_text_append(text, sizeof text, &used, "machine %.30s waits ", w->name);
        if (w->rival != 0) {
            fly_text_append(text, sizeof text, &used, "until slice %06x gives it up", w->rival);
        } else {
            fly_text_append(text, sizeof text, &used, "until slice %06x answers", a->silent);
        }
        if (w->count > 1) {
            fly_text_append(text, sizeof text, &used, "; %u wait in all", w->count);
        }
        if (strcmp(text, a->waiting) != 0) {
            fly_log_warn("inventory.waiting", F_STR("reason", text));
        }
    }
    memcpy(a->waiting, text, sizeof text);
}

static void end_pass(struct node *n, struct node_applying *a, struct owner_now now)
{
    const int64_t now_ms = now.boot_ms;
    const struct reconcile *r = a->reconcile;

    if (a->tag != n->tag && !r->interrupted) {
        node_stand_in_offer(n, a, now.wall_ms);
    }
    if (a->pass.claimed) {
        survey_refresh(n);
        a->report_ms = now_ms + ANSWER_MS;
    }
    const bool goes_on =
        r->changes != a->changes || (now_ms < a->report_ms && expects_answer(n, a, now_ms));
    a->state = a->pass.needs_round ? APPLY_DUE : APPLY_PAUSE;
    a->due_ms = now_ms + (goes_on ? SHORT_PAUSE_MS : PAUSE_MS);
    if (goes_on) {
        return;
    }
    describe_waiting(a);
    if (a->report_ms != 0 && !reconcile_details_due(r)) {
        a->report_ms = 0;
        n->inventory_applied |= a->tag == n->tag;
        fly_log_info("inventory.applied", F_U64("added", r->counts.added),
                     F_U64("resized", r->counts.resized), F_U64("removed", r->counts.removed),
                     F_U64("refused", r->refused), F_U64("waiting", a->pass.waiting.count));
    }
}

static bool needs_pass(const struct node *n, const struct node_applying *a)
{
    return a->pass.pending || !a->pass.view.fresh || a->report_ms != 0 || has_news(n, a);
}

/* --- each turn --- */

/* Other peers' rows arrive in many pages, so they wait for the end of the pause. */
static void look_for_new_rows(struct node *n, struct node_applying *a, int64_t now_ms)
{
    const struct cluster_file file = cluster_file_get(n->front);

    if (now_ms < a->look_ms && file.version == a->sources.file &&
        file.current == (a->sources.current != 0) &&
        a->published == ledger_version(front_ledger(n->front))) {
        return;
    }
    const struct row_versions now = read_versions(n, a, now_ms);
    const bool uses_file = now.file != 0 || a->reconcile->undecided;
    a->look_ms = now_ms + SHORT_PAUSE_MS;
    if (now.file != a->sources.file || now.peers != a->sources.peers ||
        (uses_file && now.current != a->sources.current) ||
        (now.peer_rows != a->sources.peer_rows && now_ms >= a->due_ms)) {
        a->state = APPLY_DUE;
        a->due_ms = 0;
    }
}

static void apply(struct node *n, struct node_applying *a, struct owner_now now)
{
    struct reconcile *r = a->reconcile;

    if (r->interrupted && a->state != APPLY_DUE) {
        a->state = APPLY_DUE;
        a->due_ms = now.boot_ms + PAUSE_MS;
    }
    if (a->state == APPLY_PAUSE && reconcile_details_due(r)) {
        a->state = APPLY_DUE;
        a->due_ms = now.boot_ms;
    }
    if (a->runs && a->state == APPLY_PAUSE) {
        look_for_new_rows(n, a, now.boot_ms);
    }
    if (!a->runs || now.boot_ms < a->due_ms) {
        return;
    }
    if (a->state == APPLY_DUE && r->waiting == 0) {
        begin_round(n, a, now.boot_ms);
    }
    if (a->state == APPLY_ROUND && reconcile_step(r, now)) {
        /* A cordoned machine may be a claim that a restart or an interruption has left. */
        if (a->pass.view.catalog == NULL || a->pass.claimed) {
            survey_refresh(n);
        }
        begin_pass(n, a, now);
    } else if (a->state == APPLY_PAUSE && needs_pass(n, a)) {
        begin_pass(n, a, now);
    }
    if (a->state != APPLY_PASS) {
        return;
    }
    if (claims_step(&a->pass, r, now)) {
        end_pass(n, a, now);
    }
    if (n->run != NULL && a->claiming != (a->pass.claimed || !a->pass.view.fresh)) {
        a->claiming = !a->claiming;
        node_judge_slices(n, now);
    }
}

void node_inventory_turn(struct node *n, bool may_change, struct owner_now now)
{
    struct node_applying *a = &n->applying;

    a->tag = n->tag;
    a->host = n->host;
    a->runs =
        may_change && n->phase < DRAINING &&
        (n->inventory_applied || a->state != APPLY_DUE || node_settle_host_name(n, now.boot_ms));
    apply(n, a, now);
    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        struct standby *s = &n->standbys[i];
        if (!s->leads) {
            node_stand_in_end(n, s);
            continue;
        }
        s->rows->applying.runs = n->phase == SERVING && host_owner(s->host) != NULL &&
                                 cluster_file_get(n->front).version != 0;
        apply(n, &s->rows->applying, now);
    }
    const uint64_t stand_ins = ledger_kind_version(front_ledger(n->front), LEDGER_STAND_IN);
    if (n->stand_ins_judged != stand_ins) {
        n->stand_ins_judged = stand_ins;
        n->look_ms = 0;
    }
}

static int64_t deadline_of(const struct node *n, const struct node_applying *a)
{
    return a->runs && a->reconcile->waiting == 0 && (a->state != APPLY_PAUSE || needs_pass(n, a))
               ? a->due_ms
               : INT64_MAX;
}

int64_t node_inventory_deadline(const struct node *n)
{
    int64_t due_ms = deadline_of(n, &n->applying);

    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        if (n->standbys[i].leads) {
            due_ms = earlier_ms(due_ms, deadline_of(n, &n->standbys[i].rows->applying));
        }
    }
    return due_ms;
}

void node_inventory_new_owner(struct node *n)
{
    n->reconcile.interrupted |= n->applying.state == APPLY_ROUND || n->reconcile.waiting > 0;
    n->reconcile.waiting = 0;
    if (!n->inventory_applied || !host_shares(n->host)) {
        return;
    }
    /* A stand-in may have changed the machines, even by a file that this node has not seen yet. */
    if (cluster_file_get(n->front).version != 0 ||
        n->applying.version != catalog_version(n->catalog)) {
        node_inventory_confirm(n, &n->applying);
    }
}

void node_inventory_fini(struct node *n)
{
    reconcile_end(&n->reconcile);
    assignment_fini(&n->applying.assignment);
    inventory_fini(&n->reload.next);
    inventory_fini(&n->inventory);
}
