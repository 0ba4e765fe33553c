#include "node/slice/rounds.h"

#include <string.h>

#include "node/slice/publish.h"
#include "proto/base/append.h"
#include "proto/base/fnv.h"
#include "proto/base/log.h"

enum {
    PAUSE_MS = 500,
    SHORT_PAUSE_MS = 10,
    LOOK_MS = 250,     /* for the few changes of the peers that the ledger does not show */
    ANSWER_MS = 10000, /* a starting node waits so long for the slices of living peers */
    CONFIRM_MS = 3000, /* and so long for the current version of the cluster's file */
};

static struct ledger *ledger_of(const struct rounds *a)
{
    return a->node->exchange->ledger;
}

static bool is_own(const struct rounds *a)
{
    return a->tag == a->node->slice;
}

static enum slice_tenure tenure_of(const struct rounds *a)
{
    return a->node->hooks->tenure(a->node->user, a->tag);
}

static struct other_slices survey(const struct rounds *a, int64_t now_ms)
{
    return a->node->hooks->survey(a->node->user, a->tag, now_ms);
}

/* Asks all slices anew, for their events and for their ledgers. */
static void refresh(const struct rounds *a)
{
    a->node->hooks->refresh_events(a->node->user);
    ledger_exchange_refresh(a->node->exchange);
}

/* --- rounds --- */

static struct row_versions read_versions(struct rounds *a, int64_t now_ms)
{
    const struct rounds_file file = a->node->hooks->file(a->node->user);
    struct row_versions versions = {.file = file.version,
                                    .peer_rows = ledger_kind_version(ledger_of(a), LEDGER_ROW)};
    struct assign_peers peers;

    /* A node that is cut off has read all the peers that it takes for living. Once its file is
     * current, those are a majority. */
    a->has_read_peers = a->has_read_peers || (file.current && survey(a, now_ms).complete &&
                                              ledger_exchange_has_read_peers(a->node->exchange));
    versions.current = file.current && a->has_read_peers;
    versions.peers = tenure_of(a) == SLICE_RETIRED;
    a->node->hooks->peers(a->node->user, &peers);
    joins_note(&a->joins, peers.count, file.count, now_ms);
    for (uint32_t i = 0; i < peers.count; i++) {
        versions.peers =
            versions.peers * FLY_FNV64_PRIME + peers.slices[i] * UINT64_C(2) + peers.cordoned[i];
    }
    return versions;
}

/* The caller owns the result. */
static struct inventory_known select_rows(struct rounds *a)
{
    const struct rounds_file file = a->node->hooks->file(a->node->user);
    struct inventory_known known = {0};
    const struct assign_sources sources = {.state = a->slice.state(a->slice.user),
                                           .known = &known,
                                           .own = is_own(a) ? a->node->inventory : NULL,
                                           .cluster_rows = file.rows,
                                           .cluster_count = file.count,
                                           .ledger = ledger_of(a),
                                           .peers = &a->peers};

    if (sources.own != NULL) {
        a->node->hooks->read_known(a->node->user, &known);
    }
    a->node->hooks->peers(a->node->user, &a->peers);
    assign_complete_known(&known, sources.ledger, sources.state);
    assignment_fini(&a->assignment);
    assign_rows(&sources, &a->assignment);
    return known;
}

static const char *find_row_author(void *user, const char *name)
{
    const struct rounds *a = user;
    const struct rounds_file file = a->node->hooks->file(a->node->user);

    return row_authors_find(&file.authors, name);
}

static void begin_round(struct rounds *a, int64_t now_ms)
{
    const struct row_versions versions = read_versions(a, now_ms);
    struct reconcile *r = a->reconcile;
    const struct reconcile_counts unreported = r->counts;
    const struct reconcile_terms terms = {
        .ledger = ledger_of(a),
        .alone = survey(a, now_ms).count == 0,
        .stands_in = !is_own(a),
        .retired = tenure_of(a) == SLICE_RETIRED,
        .has_file = versions.file != 0,
        .current = versions.current != 0,
        .repeats = a->repeats && versions.file == a->sources.file && !r->undecided,
        .lists_devices = a->lists_devices,
        .row_author = find_row_author,
        .user = a,
        .closures = a->closures};

    a->pass.has_bid |= r->has_bid; /* of a round that was interrupted */
    reconcile_end(r);
    reconcile_begin(r, &a->assignment.rows, select_rows(a), a->slice, terms);
    if (a->report_ms != 0) {
        r->counts = unreported;
    }
    if (!terms.repeats) {
        a->report_ms = now_ms + ANSWER_MS;
    }
    a->sources = versions;
    a->misses_peers = false;
    a->repeats = true;
    a->published = 0;
    a->state = ROUNDS_ROUND;
}

/* --- passes --- */

static void publish(struct rounds *a, int64_t wall_ms)
{
    struct ledger *l = ledger_of(a);
    const bool knows_rows = a->sources.peer_rows == ledger_kind_version(l, LEDGER_ROW);

    publish_machines(l, a->reconcile, a->node->catalog, a->pass.view.fresh, a->awaits_joins,
                     wall_ms);
    reconcile_end(a->reconcile);
    if (is_own(a) && a->node->in_cluster) {
        publish_peer(l, a->reconcile, a->node->hooks->has_host_data(a->node->user), wall_ms);
        ledger_exchange_set_ready(a->node->exchange);
    }
    if (is_own(a) && a->pass.view.heard) {
        publish_unowned(l, a->tag, &a->assignment, a->node->catalog, wall_ms);
    }
    if (knows_rows) { /* a peer's own rows are no news to it */
        a->sources.peer_rows = ledger_kind_version(l, LEDGER_ROW);
    }
    a->published = ledger_version(l);
}

static bool has_news(const struct rounds *a)
{
    return a->version != catalog_version(a->node->catalog) ||
           a->published != ledger_version(ledger_of(a));
}

/* Whether only cordons have changed since a pass with this view found everything in order. */
static bool allows_partial_pass(const struct rounds *a, struct duplicate_view before)
{
    return a->is_settled && a->published != 0 && a->report_ms == 0 && !a->awaits_joins &&
           !a->misses_peers && before.fresh && a->pass.view.fresh && before.heard &&
           a->pass.view.heard && a->layout == catalog_layout_version(a->node->catalog);
}

static void begin_pass(struct rounds *a, struct owner_now now)
{
    const struct other_slices others = survey(a, now.boot_ms);
    const struct duplicate_view before = a->pass.view;

    a->pass = (struct bids_pass){.view = {.catalog = a->node->catalog,
                                          .slice = a->tag,
                                          .heard = others.complete && others.unheard == 0,
                                          .fresh = others.complete && others.unread == 0},
                                 .misses_peers = a->misses_peers};
    a->awaits_joins = a->sources.file != 0 && now.boot_ms < a->joins.until_ms;
    a->pass.is_partial = allows_partial_pass(a, before) && bids_select(a->reconcile, a->published);
    a->pass.moves = a->awaits_joins || a->pass.is_partial
                        ? (struct moves){.peers = &a->peers}
                        : moves_plan(a->reconcile, &a->peers, a->node->catalog);
    if (a->pass.is_partial) {
        a->published = ledger_version(ledger_of(a)); /* a repeated cordon may select others */
        publish_cordons(ledger_of(a), a->reconcile);
    } else if (a->published == 0 || has_news(a) || before.fresh != a->pass.view.fresh ||
               before.heard != a->pass.view.heard) {
        publish(a, now.wall_ms);
    }
    a->silent = others.unheard != 0 ? others.unheard : others.unread;
    a->version = catalog_version(a->node->catalog);
    a->layout = catalog_layout_version(a->node->catalog);
    a->changes = a->reconcile->changes;
    a->state = ROUNDS_PASS;
}

static bool expects_answer(const struct rounds *a, int64_t now_ms)
{
    if (a->reconcile->undecided && now_ms < a->report_ms - ANSWER_MS + CONFIRM_MS) {
        return true;
    }
    return a->pass.waiting.unanswered > 0 && a->node->hooks->may_answer(a->node->user, a->silent);
}

/* Every node then counts the slice as reachable, except for its host and its peer's own machines.
 * The same holds for a retired slice, although its machines are cordoned. */
static void offer(const struct rounds *a, int64_t wall_ms)
{
    struct owner *owner = a->slice.ready_owner(a->slice.user);
    const enum slice_tenure tenure = tenure_of(a);
    const bool serves = tenure != SLICE_ABANDONED;
    struct ledger_entry e = {
        .kind = LEDGER_STAND_IN, .slice = a->tag, .ended = tenure != SLICE_RETIRED};

    if (owner == NULL || (serves && !a->reconcile->terms.current)) {
        return;
    }
    const struct slice_state *s = owner_state(owner);
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        const uint32_t flags = ledger_flags(ledger_of(a), a->tag, slice_machine_at(s, slot)->name);
        const bool offered = serves && (flags & LEDGER_OF_CLUSTER) != 0;
        owner_offer(owner, slot, offered);
        e.ended &= !offered;
    }
    e.number = slice_totals(s)->term;
    ledger_put(ledger_of(a), e, wall_ms);
}

static void describe_waiting(struct rounds *a)
{
    const struct bids_waiting *w = &a->pass.waiting;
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

static void end_pass(struct rounds *a, struct owner_now now)
{
    const int64_t now_ms = now.boot_ms;
    const struct reconcile *r = a->reconcile;

    if (!is_own(a) && !r->interrupted) {
        offer(a, now.wall_ms);
    }
    if (!a->pass.is_partial) {
        a->is_settled = !a->pass.pending && !a->pass.has_fenced;
    }
    if (a->pass.has_bid) {
        refresh(a);
        a->report_ms = now_ms + ANSWER_MS;
    }
    const bool goes_on =
        r->changes != a->changes || (now_ms < a->report_ms && expects_answer(a, now_ms));
    a->state = a->pass.needs_round ? ROUNDS_DUE : ROUNDS_PAUSE;
    const bool hurries = goes_on || a->pass.is_outdated;
    a->due_ms = now_ms + (hurries ? SHORT_PAUSE_MS : PAUSE_MS);
    if (goes_on) {
        return;
    }
    describe_waiting(a);
    if (a->report_ms != 0 && !reconcile_details_due(r)) {
        a->report_ms = 0;
        a->has_applied = true;
        fly_log_info("inventory.applied", F_U64("added", r->counts.added),
                     F_U64("resized", r->counts.resized), F_U64("removed", r->counts.removed),
                     F_U64("refused", r->refused), F_U64("waiting", a->pass.waiting.count));
    }
}

static bool needs_pass(const struct rounds *a)
{
    return a->pass.pending || !a->pass.view.fresh || a->report_ms != 0 || has_news(a);
}

/* --- each tick --- */

/* No machine leaves for a new peer yet, so a round would find nothing to do. */
static bool awaits_further_joins(const struct rounds *a, int64_t now_ms)
{
    struct assign_peers peers;

    if (now_ms >= a->joins.until_ms || a->sources.file == 0 || tenure_of(a) != SLICE_OF_PEER) {
        return false;
    }
    a->node->hooks->peers(a->node->user, &peers);
    return assign_peers_only_joined(&a->peers, &peers);
}

/* Other peers' rows arrive in many pages, so they wait for the end of the pause. */
static void look_for_new_rows(struct rounds *a, int64_t now_ms)
{
    const struct rounds_file file = a->node->hooks->file(a->node->user);
    const uint64_t version = ledger_version(ledger_of(a));

    if (now_ms < a->look_ms && file.version == a->sources.file &&
        file.current == (a->sources.current != 0) && a->looked == version &&
        (a->published == version || now_ms < a->due_ms)) {
        return;
    }
    const struct row_versions now = read_versions(a, now_ms);
    const bool uses_file = now.file != 0 || a->reconcile->undecided;
    a->look_ms = now_ms + LOOK_MS;
    a->looked = version;
    const bool has_other_rows = now.peers != a->sources.peers ||
                                (now.peer_rows != a->sources.peer_rows && now_ms >= a->due_ms);
    a->misses_peers = now.peers != a->sources.peers && awaits_further_joins(a, now_ms);
    if (now.file != a->sources.file || (uses_file && now.current != a->sources.current) ||
        (has_other_rows && !a->misses_peers)) {
        a->state = ROUNDS_DUE;
        a->due_ms = 0;
    }
}

void rounds_tick(struct rounds *a, struct owner_now now)
{
    struct reconcile *r = a->reconcile;

    if (r->interrupted && a->state != ROUNDS_DUE) {
        a->state = ROUNDS_DUE;
        a->due_ms = now.boot_ms + PAUSE_MS;
    }
    if (a->state == ROUNDS_PAUSE &&
        (reconcile_details_due(r) || (r->has_cut_devices && a->lists_devices))) {
        a->state = ROUNDS_DUE;
        a->due_ms = now.boot_ms;
    }
    if (a->state == ROUNDS_PAUSE && a->awaits_joins && now.boot_ms >= a->joins.until_ms) {
        a->published = 0; /* the next pass states the awaited rows, and gives machines up */
    }
    if (a->runs && a->state == ROUNDS_PAUSE) {
        look_for_new_rows(a, now.boot_ms);
    }
    if (!a->runs || now.boot_ms < a->due_ms) {
        return;
    }
    if (a->state == ROUNDS_DUE && r->waiting == 0) {
        begin_round(a, now.boot_ms);
    }
    if (a->state == ROUNDS_ROUND && reconcile_step(r, now)) {
        /* A cordoned machine may be a bid that a restart or an interruption has left. */
        if (a->pass.view.catalog == NULL || a->pass.has_bid || r->has_bid) {
            r->has_bid = false;
            refresh(a);
        }
        begin_pass(a, now);
    } else if (a->state == ROUNDS_PAUSE && needs_pass(a)) {
        begin_pass(a, now);
    }
    if (a->state != ROUNDS_PASS) {
        return;
    }
    if (bids_step(&a->pass, r, now)) {
        end_pass(a, now);
    }
    a->bidding = a->node->in_cluster && (a->pass.has_bid || !a->pass.view.fresh);
}

int64_t rounds_deadline(const struct rounds *a)
{
    if (!a->runs || a->reconcile->waiting > 0) {
        return INT64_MAX;
    }
    if (a->state != ROUNDS_PAUSE || needs_pass(a)) {
        return a->due_ms;
    }
    if (!a->misses_peers && !a->awaits_joins) {
        return INT64_MAX;
    }
    return a->joins.until_ms > a->look_ms ? a->joins.until_ms : a->look_ms;
}

/* --- what the node learns --- */

void rounds_reload(struct rounds *a)
{
    a->state = ROUNDS_DUE;
    a->due_ms = 0;
    a->repeats = false;
}

void rounds_confirm(struct rounds *a)
{
    a->node->hooks->confirm_file(a->node->user);
    refresh(a);
    a->has_read_peers = false;
    a->state = ROUNDS_DUE;
    a->due_ms = 0;
}

void rounds_new_owner(struct rounds *a, bool is_shared)
{
    a->reconcile->interrupted |= a->state == ROUNDS_ROUND || a->reconcile->waiting > 0;
    a->reconcile->waiting = 0;
    a->is_settled = false;
    /* A stand-in may have changed the machines, even by a file that this node has not seen yet. */
    if (a->has_applied && is_shared &&
        (a->node->hooks->file(a->node->user).version != 0 ||
         a->version != catalog_version(a->node->catalog))) {
        rounds_confirm(a);
    }
}

void rounds_fini(struct rounds *a)
{
    reconcile_end(a->reconcile);
    assignment_fini(&a->assignment);
}
