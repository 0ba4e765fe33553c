#include "node/placement/core/launch_out.h"

#include <string.h>

#include "proto/base/check.h"

const struct launch_region *launch_region(const struct launch *l)
{
    return &l->spec.regions[l->result.region];
}

bool launch_passes_home(const struct launch *l)
{
    const struct launch_region *region = launch_region(l);
    const bool may_draw = l->spec.spreads || l->spec.ranked;
    const bool drawn = may_draw && l->replaces.slice == 0 && !launch_named(&l->spec) &&
                       region->candidate_count > region->unlikely_count;

    return (l->spec.packing != PACKING_NONE || drawn) && l->spec.only == 0 && !l->spec.cancel &&
           !l->home_late && region->candidate_count > 0 && region->candidates[0] != l->home;
}

static int64_t call_ms(const struct launch *l)
{
    return LAUNCH_CALL_MS + l->spec.allowance_ms;
}

int64_t launch_optional_until(const struct launch *l, int64_t now_ms)
{
    const int64_t half_ms = (l->spec.deadline_ms - now_ms) / 2;

    return now_ms + (half_ms < call_ms(l) ? half_ms : call_ms(l));
}

bool launch_kept(const struct launch *l)
{
    const struct owner_room *room = &l->result.room;

    return l->spec.purpose == PURPOSE_WORKLOAD && l->result.end == LAUNCH_NOT_DONE &&
           l->result.code == OWNER_ELSEWHERE && l->result.full[l->result.region].silent == 0 &&
           room->folder_missing == 0 && !room->disk_short && room->lack.kind == HOST_LACKS_NOTHING;
}

static void fill_key(const struct launch *l, struct owner_call *c)
{
    c->key = l->spec.key;
    c->digest = l->digest;
    memcpy(c->subject, l->spec.subject, sizeof c->subject);
    memcpy(c->by, l->spec.by, sizeof c->by);
}

static void fill_spec(const struct launch *l, struct owner_call *c)
{
    memcpy(c->region, launch_region(l)->code, sizeof c->region);
    memcpy(c->machine, launch_region(l)->machine, sizeof c->machine);
    memcpy(c->where, l->spec.where, sizeof c->where);
    memcpy(c->teams, l->spec.teams, sizeof c->teams);
    memcpy(c->name, l->spec.name, sizeof c->name);
    memcpy(c->arch, l->spec.arch, sizeof c->arch);
    memcpy(c->labels, l->spec.labels, sizeof c->labels);
    memcpy(c->not_with, l->spec.not_with, sizeof c->not_with);
    c->workload = l->spec.workload;
    c->ttl_s = l->spec.ttl_s != 0 ? l->spec.ttl_s : l->spec.max_ttl_s;
    c->terms = l->spec.terms;
    if (l->spec.succession.counted_until_s != 0) {
        c->terms.reserved = true;
        c->terms.until_s = l->spec.succession.counted_until_s;
        c->ttl_s = c->ttl_s != 0 ? c->ttl_s : 1; /* a call with an end needs one, and ignores it */
    }
    c->largest = l->spec.largest;
    c->packing = l->spec.packing;
    c->purpose = l->spec.purpose;
    c->cores = l->spec.cores;
    c->memory_bytes = l->spec.memory_bytes;
    c->reservation = l->spec.reservation;
}

static struct launch_call *enqueue(struct launch *l, uint32_t to, enum owner_call_kind kind)
{
    FLY_CHECK(l->queue_count < LAUNCH_QUEUE_MAX);
    struct launch_call *out = &l->queue[l->queue_count++];
    *out = (struct launch_call){.to = to, .call = {.kind = kind}};
    fill_key(l, &out->call);
    return out;
}

void launch_make_call(struct launch *l, int64_t now_ms)
{
    static const enum owner_call_kind kinds[] = {
        [LAUNCH_AT_OPEN] = OWNER_OPEN,   [LAUNCH_AT_EARMARK] = OWNER_EARMARK,
        [LAUNCH_AT_BIND] = OWNER_BIND,   [LAUNCH_AT_COMMIT] = OWNER_COMMIT,
        [LAUNCH_AT_CLOSE] = OWNER_CLOSE, [LAUNCH_AT_DESCRIBE] = OWNER_CLOSE,
    };
    uint32_t to = l->home;
    enum owner_call_kind kind = kinds[l->at];

    if (l->at == LAUNCH_AT_EARMARK) {
        to = launch_region(l)->candidates[l->next_candidate];
    } else if (l->at == LAUNCH_AT_COMMIT) {
        to = l->earmark.slice;
    } else if (kind == OWNER_CLOSE) {
        to = l->bound.slice;
    } else if (l->at == LAUNCH_AT_OPEN && l->spec.cancel) {
        kind = OWNER_CANCEL;
    }
    struct owner_call *c = &enqueue(l, to, kind)->call;
    fill_spec(l, c);
    if ((l->at == LAUNCH_AT_OPEN && launch_passes_home(l)) ||
        (l->spec.only != 0 && to != l->spec.only) ||
        (launch_named(&l->spec) && to != launch_region(l)->candidates[0])) {
        c->purpose = PURPOSE_KEY;
    }
    c->commit = kind == OWNER_OPEN;
    c->count = c->commit && c->purpose != PURPOSE_KEY ? l->spec.count : 0;
    c->replaces = l->replaces;
    c->earmark = kind == OWNER_CLOSE ? l->bound : l->earmark;
    c->cookie = l->cookie = l->first_cookie + l->result.tries;
    l->result.tries++;
    l->result.asked = to;
    l->waiting = true;
    l->due_ms = l->at == LAUNCH_AT_EARMARK && launch_passes_home(l)
                    ? launch_optional_until(l, now_ms)
                    : now_ms + call_ms(l);
}

void launch_give_up_earmark(struct launch *l)
{
    if (l->earmark.slice == 0 || l->queue_count == LAUNCH_QUEUE_MAX) {
        return;
    }
    struct launch_call *out = enqueue(l, l->earmark.slice, OWNER_CLOSE);
    out->off_path = true;
    out->call.earmark = l->earmark;
    out->call.cookie = l->first_cookie + LAUNCH_TRIES_MAX;
    l->earmark = (struct earmark_id){.slice = 0};
}

void launch_tell_home(struct launch *l, const struct earmark_id *earmark, uint64_t vm)
{
    if (l->queue_count == LAUNCH_QUEUE_MAX) {
        return; /* the next try with this key finds BOUND and asks the owner */
    }
    struct launch_call *out = enqueue(l, l->home, OWNER_DONE);
    out->off_path = true;
    out->call.earmark = *earmark;
    out->call.vm = vm;
    out->call.cookie = l->first_cookie + LAUNCH_TRIES_MAX + 1;
}
