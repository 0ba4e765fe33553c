/* apply - runs a round of reconcile.h for each inventory, and passes of claims.h after it. */
#include <stdio.h>
#include <string.h>

#include "node/admin/admin.h"
#include "node/loop/cluster/parts.h"
#include "proto/base/append.h"
#include "proto/base/log.h"
#include "proto/model/compat/sentences.h"

enum {
    PAUSE_MS = 500,
    SHORT_PAUSE_MS = 10,
    ANSWER_MS = 10000, /* a starting node waits so long for the slices of living peers */
};

struct others {
    uint32_t count;
    uint32_t unheard; /* a slice that has not been heard lately */
    uint32_t unread;  /* a slice that has not answered since the last claim */
};

static void add_other(const struct node *n, uint32_t tag, int64_t now_ms, struct others *others)
{
    bool forgotten = false;

    if (tag == 0 || tag == n->tag ||
        (seen_find(n->seen, tag, NULL, NULL, &forgotten) && forgotten)) {
        return;
    }
    const struct stream *st = streams_find(n->streams, tag);
    others->count++;
    if (st == NULL || !stream_live(st, now_ms)) {
        others->unheard = tag;
    }
    if (st == NULL || !streams_is_fresh(n->streams, st)) {
        others->unread = tag;
    }
}

/* A node that has reached nobody knows at least that the first slice exists. */
static struct others survey(const struct node *n, int64_t now_ms)
{
    const uint32_t first = n->identity.record.root_tag;
    const struct gossip_member *founder = directory_host(&n->directory, first);
    struct others others = {.count = 0};

    if (founder != NULL && (founder->meta.roles & NODE_ROLE_PEER) == 0) {
        others.count++; /* that slice may never have existed, but the founder may know of others */
    } else {
        add_other(n, first, now_ms, &others);
    }
    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        add_other(n, streams_at(n->streams, i)->tag, now_ms, &others);
    }
    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        if (m->state == GOSSIP_ALIVE && (m->meta.roles & NODE_ROLE_PEER) != 0) {
            add_other(n, m->credential.slice_tag, now_ms, &others);
        }
    }
    return others;
}

static bool admin_cordoned(void *front, const char *name)
{
    return front_cordoned(front, name);
}

static void begin_pass(struct node *n, int64_t now_ms)
{
    struct node_applying *a = &n->applying;
    const struct others others = survey(n, now_ms);
    const bool complete = others.count == 0 || streams_complete(n->streams);

    a->pass = (struct claims_pass){
        .view = {.catalog = n->catalog,
                 .slice = n->tag,
                 .heard = complete && others.unheard == 0,
                 .fresh = complete && others.unread == 0},
        .admin_cordoned = admin_cordoned,
        .user = n->front,
    };
    a->silent = others.unheard != 0 ? others.unheard : others.unread;
    a->version = catalog_version(n->catalog);
    a->changes = n->reconcile.changes;
    a->state = APPLY_PASS;
}

static bool expects_answer(const struct node *n)
{
    const struct node_applying *a = &n->applying;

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

static void end_pass(struct node *n, int64_t now_ms)
{
    struct node_applying *a = &n->applying;
    const struct reconcile *r = &n->reconcile;

    if (a->pass.claimed) {
        streams_refresh(n->streams);
        a->report_ms = now_ms + ANSWER_MS;
    }
    const bool goes_on = r->changes != a->changes || (now_ms < a->report_ms && expects_answer(n));
    a->state = APPLY_PAUSE;
    a->due_ms = now_ms + (goes_on ? SHORT_PAUSE_MS : PAUSE_MS);
    if (goes_on) {
        return;
    }
    describe_waiting(a);
    if (a->report_ms != 0 && !reconcile_details_due(r)) {
        a->report_ms = 0;
        n->inventory_applied = true;
        fly_log_info("inventory.applied", F_U64("added", r->added), F_U64("resized", r->resized),
                     F_U64("removed", r->removed), F_U64("refused", r->refused),
                     F_U64("waiting", a->pass.waiting.count));
    }
}

static bool needs_pass(const struct node *n)
{
    const struct node_applying *a = &n->applying;

    return a->pass.pending || !a->pass.view.fresh || a->version != catalog_version(n->catalog);
}

void node_inventory_turn(struct node *n, bool may_change, struct owner_now now)
{
    struct node_applying *a = &n->applying;
    struct reconcile *r = &n->reconcile;

    if (r->interrupted && a->state != APPLY_DUE) {
        a->state = APPLY_DUE;
        a->due_ms = now.boot_ms + PAUSE_MS;
    }
    if (a->state == APPLY_PAUSE && reconcile_details_due(r)) {
        a->state = APPLY_DUE;
        a->due_ms = now.boot_ms;
    }
    a->runs =
        may_change && n->phase < DRAINING &&
        (n->inventory_applied || a->state != APPLY_DUE || node_settle_host_name(n, now.boot_ms));
    if (!a->runs || now.boot_ms < a->due_ms) {
        return;
    }
    if (a->state == APPLY_DUE && r->waiting == 0) {
        reconcile_begin(r, &n->inventory, n->host, survey(n, now.boot_ms).count == 0);
        a->state = APPLY_ROUND;
    }
    if (a->state == APPLY_ROUND && reconcile_step(r, now)) {
        /* A cordoned machine may be a claim that a restart or an interruption has left. */
        if (!n->inventory_applied || a->claiming) {
            streams_refresh(n->streams);
        }
        a->report_ms = now.boot_ms + ANSWER_MS;
        begin_pass(n, now.boot_ms);
    } else if (a->state == APPLY_PAUSE && needs_pass(n)) {
        begin_pass(n, now.boot_ms);
    }
    if (a->state != APPLY_PASS) {
        return;
    }
    if (claims_step(&a->pass, r, now)) {
        end_pass(n, now.boot_ms);
    }
    if (n->run != NULL && a->claiming != (a->pass.claimed || !a->pass.view.fresh)) {
        a->claiming = !a->claiming;
        node_judge_slices(n, now);
    }
}

int64_t node_inventory_deadline(const struct node *n)
{
    const struct node_applying *a = &n->applying;

    return a->runs && n->reconcile.waiting == 0 && (a->state != APPLY_PAUSE || needs_pass(n))
               ? a->due_ms
               : INT64_MAX;
}

void node_inventory_new_owner(struct node *n)
{
    n->reconcile.interrupted |= n->applying.state == APPLY_ROUND || n->reconcile.waiting > 0;
    n->reconcile.waiting = 0;
}

unsigned node_inventory_note(const struct node *n, char out[static GOSSIP_NOTE_SIZE])
{
    const char *slash = strrchr(n->inventory.file, '/');
    size_t used = 0;

    if (n->reload.problem[0] != '\0') {
        fly_text_append(out, GOSSIP_NOTE_SIZE, &used, "%s", n->reload.problem);
    } else if (n->reconcile.refusal[0] != '\0') {
        fly_text_append(out, GOSSIP_NOTE_SIZE, &used, "%.40s:%s",
                        slash != NULL ? slash + 1 : n->inventory.file, n->reconcile.refusal);
    } else {
        memcpy(out, n->applying.waiting, GOSSIP_NOTE_SIZE);
        return NOTE_KIND(MACHINES_WAIT);
    }
    for (size_t i = 0; i < used; i++) {
        if (out[i] < ' ' || out[i] > '~') { /* gossip carries only printable ASCII */
            out[i] = '?';
        }
    }
    return NOTE_KIND(INVENTORY_FILE);
}

void node_inventory_fini(struct node *n)
{
    reconcile_end(&n->reconcile);
    inventory_fini(&n->reload.next);
    inventory_fini(&n->inventory);
}
