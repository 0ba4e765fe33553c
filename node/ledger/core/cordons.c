#include "node/ledger/core/cordons.h"

#include <stddef.h>

#include "node/ledger/core/row_identity.h"

struct decisions {
    const struct ledger *ledger;
    struct ledger_entry machine;
    uint32_t only_slice; /* 0: the decisions of all slices count */
    const struct ledger_entry *latest;
    const struct ledger_entry *latest_of_name;
    const struct ledger_entry *latest_of_address;
    const struct ledger_entry *unended_of_address;
};

static const struct ledger_entry *later(const struct ledger_entry *a, const struct ledger_entry *b)
{
    return a == NULL || b->stamp > a->stamp || (b->stamp == a->stamp && !b->ended) ? b : a;
}

/* An established machine has never been in another slice under another name. A cordon that ended
 * there was therefore its twin's, even if that twin has gone since. */
static bool concerns(const struct decisions *d, const struct ledger_entry *decision)
{
    const struct ledger_entry theirs = row_entry(d->ledger, decision->slice, decision->machine);
    const enum row_relation relation = row_identify(&d->machine, &theirs);

    return relation != ROW_UNRELATED &&
           !(relation == ROW_RENAMED && decision->ended && decision->slice != d->machine.slice &&
             (d->machine.flags & LEDGER_ESTABLISHED) != 0);
}

static void collect(void *user, const struct ledger_entry *e, bool by_address)
{
    struct decisions *d = user;

    if ((d->only_slice != 0 && e->slice != d->only_slice) || !concerns(d, e)) {
        return;
    }
    d->latest = later(d->latest, e);
    if (by_address) {
        d->latest_of_address = later(d->latest_of_address, e);
        d->unended_of_address = e->ended ? d->unended_of_address : e;
    } else {
        d->latest_of_name = later(d->latest_of_name, e);
    }
}

static struct decisions decisions_about(const struct ledger *l, enum ledger_kind kind,
                                        uint32_t slice, struct ledger_machine m)
{
    struct decisions d = {.ledger = l, .machine = row_entry(l, slice, m)};

    if (kind == LEDGER_PEER_CORDON || (d.machine.flags & LEDGER_HOST) != 0) {
        d.only_slice = slice;
    }
    ledger_search(l, kind, m, collect, &d);
    return d;
}

static const struct ledger_entry *unless_ended(const struct ledger_entry *e)
{
    return e != NULL && !e->ended ? e : NULL;
}

static const struct ledger_entry *in_force(struct decisions d)
{
    const struct ledger_entry *of_name = unless_ended(d.latest_of_name);
    const struct ledger_entry *of_address = unless_ended(d.latest_of_address);

    return of_address != NULL ? later(of_name, of_address) : of_name;
}

/* Each fence ends by itself, so the end of one says nothing about another. */
static void find_fence(void *user, const struct ledger_entry *e, bool by_address)
{
    struct decisions *d = user;

    (void)by_address;
    if (!e->ended && (d->only_slice == 0 || e->slice == d->only_slice) && concerns(d, e) &&
        (d->latest == NULL || !cordons_is_of_restore(d->latest))) {
        d->latest = e;
    }
}

const struct ledger_entry *cordons_fence(const struct ledger *l, uint32_t slice,
                                         struct ledger_machine machine)
{
    if (ledger_kind_version(l, LEDGER_FENCE) == 0) {
        return NULL;
    }
    struct decisions d = {.ledger = l, .machine = row_entry(l, slice, machine)};
    d.only_slice = (d.machine.flags & LEDGER_HOST) != 0 ? slice : 0;
    ledger_search(l, LEDGER_FENCE, machine, find_fence, &d);
    return d.latest;
}

bool cordons_cover(const struct ledger *l, uint32_t slice, struct ledger_machine machine)
{
    return in_force(decisions_about(l, LEDGER_CORDON, slice, machine)) != NULL ||
           in_force(decisions_about(l, LEDGER_PEER_CORDON, slice, machine)) != NULL ||
           cordons_fence(l, slice, machine) != NULL;
}

bool cordons_await_opening(const struct ledger *l, uint32_t slice, const char *name)
{
    const struct ledger_entry *fence = cordons_fence(l, slice, ledger_locate(l, slice, name));

    return fence != NULL && cordons_is_of_restore(fence);
}

bool cordons_cover_own(const struct ledger *l, uint32_t slice, const char *name)
{
    return in_force(decisions_about(l, LEDGER_CORDON, slice, ledger_locate(l, slice, name))) !=
           NULL;
}

bool cordons_begin_restored(struct ledger *l, struct ledger_machine machine, const char *reason,
                            int64_t wall_ms)
{
    const struct ledger_entry e = {.kind = LEDGER_FENCE,
                                   .slice = CORDONS_RESTORE_SLICE,
                                   .machine = machine,
                                   .note = {CORDON_BY_CLUSTER, reason}};

    ledger_put(l, e, wall_ms);
    return ledger_find(l, e.kind, e.slice, machine.name) != NULL;
}

/* The stamp overrules every known decision, whatever the clocks say. */
static bool decide(struct ledger *l, struct ledger_entry e, int64_t wall_ms)
{
    const struct ledger_entry *last = decisions_about(l, e.kind, e.slice, e.machine).latest;

    e.stamp = last != NULL && last->stamp >= wall_ms ? last->stamp + 1 : wall_ms;
    return ledger_merge(l, &e);
}

static bool has_author(const struct ledger_entry *cordon)
{
    return cordon != NULL && cordon->note.author[0] != '\0';
}

struct cordon_note cordons_note(const struct ledger *l, uint32_t slice, const char *name)
{
    const struct ledger_entry *e =
        in_force(decisions_about(l, LEDGER_CORDON, slice, ledger_locate(l, slice, name)));

    e = has_author(e) ? e : ledger_find(l, LEDGER_PEER_CLOSED, slice, "");
    e = e != NULL ? e : cordons_fence(l, slice, ledger_locate(l, slice, name));
    return e != NULL ? e->note : (struct cordon_note){"", ""};
}

/* A drain repeats the cordon, and must not erase why the machine was closed. */
static struct cordon_note renew_note(const struct ledger_entry *cordon, struct cordon_note note)
{
    return has_author(cordon) && (note.reason == NULL || note.reason[0] == '\0') ? cordon->note
                                                                                 : note;
}

bool cordons_begin(struct ledger *l, uint32_t slice, struct ledger_machine machine,
                   struct cordon_note note, int64_t wall_ms)
{
    struct ledger_entry e = {.kind = LEDGER_CORDON, .slice = slice, .machine = machine};

    e.note = renew_note(in_force(decisions_about(l, e.kind, slice, e.machine)), note);
    return decide(l, e, wall_ms);
}

void cordons_begin_peer(struct ledger *l, uint32_t slice, struct cordon_note note, int64_t wall_ms)
{
    struct ledger_entry e = {.kind = LEDGER_PEER_CLOSED, .slice = slice};

    e.note = renew_note(ledger_find(l, e.kind, slice, ""), note);
    ledger_put(l, e, wall_ms);
}

bool cordons_begin_with_peer(struct ledger *l, uint32_t slice, const char *name, int64_t wall_ms)
{
    const struct ledger_entry e = {
        .kind = LEDGER_PEER_CORDON, .slice = slice, .machine = ledger_locate(l, slice, name)};

    return in_force(decisions_about(l, e.kind, slice, e.machine)) != NULL || decide(l, e, wall_ms);
}

void cordons_inherit(struct ledger *l, uint32_t slice, const char *name, int64_t wall_ms)
{
    const struct ledger_entry e = {.kind = LEDGER_PEER_CORDON,
                                   .slice = slice,
                                   .machine = ledger_locate(l, slice, name),
                                   .flags = CORDON_INHERITED};

    (void)decide(l, e, wall_ms);
}

static void end_entry(struct ledger *l, struct ledger_entry e, int64_t wall_ms)
{
    e.ended = true;
    e.note = (struct cordon_note){"", ""};
    ledger_put(l, e, wall_ms);
}

void cordons_end_restored(struct ledger *l, const char *name, int64_t wall_ms)
{
    const struct ledger_entry *fence = ledger_find(l, LEDGER_FENCE, CORDONS_RESTORE_SLICE, name);

    if (fence != NULL) {
        end_entry(l, *fence, wall_ms);
    }
}

static void end_kind(struct ledger *l, enum ledger_kind kind, uint32_t slice, const char *name,
                     const char *by, int64_t wall_ms)
{
    const struct ledger_entry e = {.kind = kind,
                                   .slice = slice,
                                   .machine = ledger_locate(l, slice, name),
                                   .note = {by, ""},
                                   .ended = true};
    struct decisions d = decisions_about(l, kind, slice, e.machine);

    if (in_force(d) == NULL) {
        return;
    }
    /* A former name of this machine must not cordon the next machine that gets that name. The
     * smallest step of the stamp leaves later decisions about that name in force. */
    for (; d.unended_of_address != NULL; d = decisions_about(l, kind, slice, e.machine)) {
        end_entry(l, *d.unended_of_address, 0);
    }
    (void)decide(l, e, wall_ms);
}

void cordons_end(struct ledger *l, uint32_t slice, const char *name, const char *by,
                 int64_t wall_ms)
{
    for (const struct ledger_entry *fence;
         (fence = cordons_fence(l, slice, ledger_locate(l, slice, name))) != NULL;) {
        end_entry(l, *fence, wall_ms);
    }
    end_kind(l, LEDGER_CORDON, slice, name, by, wall_ms);
    end_kind(l, LEDGER_PEER_CORDON, slice, name, by, wall_ms);
}

const char *cordons_ended_by(const struct ledger *l, uint32_t slice, const char *name,
                             int64_t since_ms)
{
    const struct ledger_machine machine = ledger_locate(l, slice, name);
    const struct ledger_entry *own = decisions_about(l, LEDGER_CORDON, slice, machine).latest;
    const struct ledger_entry *peers =
        decisions_about(l, LEDGER_PEER_CORDON, slice, machine).latest;
    const struct ledger_entry *e = peers != NULL ? later(own, peers) : own;

    return e != NULL && e->ended && e->stamp >= since_ms ? e->note.author : "";
}

struct origin_search {
    const struct ledger_entry *cordon;
    bool found;
};

/* cordons_follow gives the cordon the stamp of the inherited entry, and ends that one step later.
 */
static void find_origin(void *user, const struct ledger_entry *e, bool by_address)
{
    struct origin_search *search = user;

    (void)by_address;
    search->found |= (e->flags & CORDON_INHERITED) != 0 && e->stamp == search->cordon->stamp + 1;
}

void cordons_end_with_peer(struct ledger *l, uint32_t slice, const char *name, const char *by,
                           int64_t wall_ms)
{
    const struct ledger_machine m = ledger_locate(l, slice, name);
    struct origin_search search = {.cordon = in_force(decisions_about(l, LEDGER_CORDON, slice, m))};

    if (search.cordon != NULL && !has_author(search.cordon)) {
        ledger_search(l, LEDGER_PEER_CORDON, m, find_origin, &search);
    }
    if (search.found) {
        end_kind(l, LEDGER_CORDON, slice, name, by, wall_ms);
    }
    end_kind(l, LEDGER_PEER_CORDON, slice, name, by, wall_ms);
}

void cordons_end_peer(struct ledger *l, uint32_t slice, int64_t wall_ms)
{
    ledger_sweep(l, LEDGER_PEER_CORDON, slice, CORDON_INHERITED, wall_ms);
    end_entry(l, (struct ledger_entry){.kind = LEDGER_PEER_CLOSED, .slice = slice}, wall_ms);
}

void cordons_follow(struct ledger *l, uint32_t slice, const char *name)
{
    struct ledger_entry e = {.slice = slice, .machine = ledger_locate(l, slice, name)};

    for (e.kind = LEDGER_CORDON; e.kind <= LEDGER_PEER_CORDON; e.kind++) {
        const struct ledger_entry *cordon = in_force(decisions_about(l, e.kind, slice, e.machine));
        if (cordon != NULL && (cordon->flags & CORDON_INHERITED) != 0) {
            if (cordons_begin(l, slice, e.machine, cordon->note, cordon->stamp)) {
                end_entry(l, *cordon, 0);
            }
        } else if (cordon != NULL) {
            e.stamp = cordon->stamp;
            e.note = cordon->note;
            (void)ledger_merge(l, &e);
        }
    }
}

uint64_t cordons_version(const struct ledger *l)
{
    return ledger_kind_version(l, LEDGER_CORDON) + ledger_kind_version(l, LEDGER_PEER_CORDON) +
           ledger_kind_version(l, LEDGER_PEER_CLOSED) + ledger_kind_version(l, LEDGER_PEER_GONE) +
           ledger_kind_version(l, LEDGER_FENCE) + ledger_kind_version(l, LEDGER_LOSS_FENCED);
}
