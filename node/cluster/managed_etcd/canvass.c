/* canvass - asks the peers of all remaining slices what they have of the store. */
#include <stdio.h>

#include "fly/v1/council.rpc.h"
#include "node/cluster/managed_etcd/council_name.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/cluster/managed_etcd/superseded.h"
#include "proto/base/check.h"
#include "proto/model/cluster_version.h"

enum { ANSWER_MS = 5000, PREPARE_MS = 45000 };

static bool began_a_rescue(uint32_t seat)
{
    return council_era(seat) > 1 && seat == (council_era(seat) << COUNCIL_ERA_SHIFT | 1);
}

/* `copy` is NULL for a search. The reply borrows from it. */
static Fly__V1__CopyReply describe_copy(struct seating *s, const struct copy_report *copy)
{
    Fly__V1__CopyReply reply = FLY__V1__COPY_REPLY__INIT;
    const struct host *host = *s->config.host;
    char data[COUNCIL_NAME_SIZE];

    reply.seat = member_last_seat(s->member);
    council_name(&s->config.node, reply.seat, data);
    if (copy != NULL && s->may_sit) {
        reply.revision = copy->revision;
        static_assert(SOFTWARE_PREVIOUS == 20 << 8, "no node reads written_at_ms any more");
        reply.written_at_ms = copy->written_ms;
        reply.obstacle = (char *)copy->error.text;
    }
    reply.doubtful = began_a_rescue(member_seat(s->member)) && member_fails(s->member);
    reply.learner = member_is_learner(s->member);
    reply.shares = s->together || host == NULL || host_shares(host);
    reply.superseded = superseded_is(member_folder(s->member), data);
    reply.era = s->store.era;
    reply.key_home = successor_home(s->config.successor(s->config.user));
    return reply;
}

static void answer(struct seating *s, struct rpc_call *call, const Fly__V1__CopyReply *reply)
{
    const Fly__V1__CopyRequest *q = (const Fly__V1__CopyRequest *)rpc_call_request(call);

    council_note_asked(&s->asked, (uint16_t)q->mark, host_now().boot_ms);
    rpc_call_reply(call, &reply->base);
}

void canvass_serve(struct seating *s, struct rpc_call *call)
{
    const Fly__V1__CopyRequest *q = (const Fly__V1__CopyRequest *)rpc_call_request(call);
    const Fly__V1__CopyReply reply = describe_copy(s, NULL);
    struct copy_waiters *w = &s->waiters;

    if (q->purpose != FLY__V1__COPY_PURPOSE__COPY_PURPOSE_RESCUE || reply.seat == 0) {
        answer(s, call, &reply);
    } else if (w->count == FLY_ARRAY_COUNT(w->calls)) {
        rpc_call_fail(call, FLY_UNAVAILABLE, "too many rescues are in progress",
                      (struct fly_bytes){.size = 0});
    } else {
        w->calls[w->count++] = call;
        canvass_turn(s);
    }
}

static void take_answer(struct canvass *c, size_t place, const Fly__V1__CopyReply *reply)
{
    c->copies[place] = (struct council_copy){.slice = c->peers[place].slice,
                                             .answered = true,
                                             .may_sit = c->peers[place].may_sit,
                                             .seat = reply->seat,
                                             .revision = reply->revision,
                                             .doubtful = reply->doubtful,
                                             .learner = reply->learner,
                                             .shares = reply->shares,
                                             .era = reply->era,
                                             .key_home = reply->key_home,
                                             .superseded = reply->superseded};
    c->peers[place].is_silent = false;
    if (reply->obstacle[0] != '\0') {
        c->hindered = place;
        (void)snprintf(c->obstacle, sizeof c->obstacle, "%s", reply->obstacle);
    }
}

/* Rescues at the same time share one preparation. */
void canvass_turn(struct seating *s)
{
    struct copy_waiters *w = &s->waiters;
    const struct copy_report *copy = member_copy_report(s->member);

    if ((w->count == 0 && w->own == NULL) || copy == NULL || s->restoring.seat != 0) {
        return;
    }
    if (!w->has_begun) {
        w->has_begun = true;
        member_prepare_copy(s->member);
        return;
    }
    const Fly__V1__CopyReply reply = describe_copy(s, copy);
    for (size_t i = 0; i < w->count; i++) {
        answer(s, w->calls[i], &reply);
    }
    if (w->own != NULL) {
        take_answer(w->own, 0, &reply);
        w->own->pending--;
    }
    *w = (struct copy_waiters){.count = 0};
}

void canvass_abandon(struct seating *s)
{
    for (size_t i = 0; i < s->waiters.count; i++) {
        rpc_call_fail(s->waiters.calls[i], FLY_UNAVAILABLE, "the node is stopping",
                      (struct fly_bytes){.size = 0});
    }
    s->waiters = (struct copy_waiters){.count = 0};
}

static void on_answer(void *user, uint64_t place, struct rpc_reply *reply)
{
    struct canvass *c = user;

    c->pending--;
    if (reply->status == FLY_OK) {
        take_answer(c, (size_t)place, (const Fly__V1__CopyReply *)reply->message);
    }
    rpc_reply_fini(reply);
}

/* The last place stands for all slices that do not fit, and never has an answer. */
static void add_slice(struct seating *s, struct canvass *c, uint32_t slice, int64_t now_ms)
{
    const struct gossip_member *m = directory_host(s->config.directory, slice);
    Fly__V1__CopyRequest request = FLY__V1__COPY_REQUEST__INIT;

    request.mark = c->mark;
    request.purpose = c->is_rescue ? FLY__V1__COPY_PURPOSE__COPY_PURPOSE_RESCUE
                                   : FLY__V1__COPY_PURPOSE__COPY_PURPOSE_SEARCH;
    for (size_t i = 0; i < c->count; i++) {
        if (c->peers[i].slice == slice) {
            return;
        }
    }
    if (slice == 0 || seats_is_lost(s, slice) || c->count == SEATING_NODES_MAX) {
        return;
    }
    const size_t place = c->count++;
    c->copies[place] = (struct council_copy){.answered = false};
    c->peers[place] = (struct canvass_peer){.slice = slice};
    if (c->count == SEATING_NODES_MAX || m == NULL || m->state != GOSSIP_ALIVE || !seats_count(m)) {
        return;
    }
    c->peers[place].node = m->credential.id;
    c->peers[place].may_sit = m->meta.may_sit;
    c->peers[place].is_silent = true;
    c->pending +=
        links_call(s->config.links, &m->credential.id, &rpc_council_copy, &request.base,
                   &(struct rpc_call_options){.timeout_ms = c->is_rescue ? PREPARE_MS : ANSWER_MS},
                   now_ms, on_answer, c, place) == FLY_OK;
}

void canvass_begin(struct seating *s, struct canvass *c, int64_t now_ms)
{
    const struct successor_record *agreed = &s->config.successor(s->config.user)->known;
    const struct directory *d = s->config.directory;
    const Fly__V1__CopyReply own = describe_copy(s, NULL);

    c->obstacle[0] = '\0';
    c->mark = eras_draw_mark();
    council_note_asked(&s->asked, c->mark, now_ms);
    c->count = 1;
    c->peers[0] = (struct canvass_peer){
        .slice = s->config.tag, .node = s->config.node, .may_sit = s->may_sit};
    take_answer(c, 0, &own);
    if (c->is_rescue && own.seat != 0) {
        c->pending++;
        s->waiters.own = c;
        canvass_turn(s);
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (seats_count(&d->members[i])) {
            add_slice(s, c, d->members[i].credential.slice_tag, now_ms);
        }
    }
    for (uint32_t i = 0; i < seen_count(s->config.seen); i++) {
        add_slice(s, c, seen_at(s->config.seen, i)->tag, now_ms);
    }
    for (uint32_t i = 0; i < agreed->count; i++) {
        add_slice(s, c, agreed->slices[i].tag, now_ms);
    }
}
