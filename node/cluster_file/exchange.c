#include "node/cluster_file/exchange.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/machines_file_nodes.rpc.h"
#include "node/cluster_file/fetch.h"
#include "node/cluster_file/votes.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    CALL_MS = 5000,
    POLL_MS_PER_PEER = 1000, /* so a peer makes about one regular poll per second */
    RETRY_MS = 25,
    RETRY_MAX_MS = 1000,
};

bool file_voter_is_removed(const struct front *f, const struct file_voter *voter)
{
    bool forgotten = false;

    if (f->config.links == NULL) { /* a development node has no other peers */
        return !node_id_equal(&voter->id, &f->config.identity->credential.id);
    }
    const struct trust_node *node = trust_find(key_store_read(f->config.key_store), &voter->id);
    const bool revoked = node != NULL && (node->flags & TRUST_REVOKED) != 0;
    key_store_read_end(f->config.key_store);
    return revoked ||
           (seen_find(f->config.seen, voter->slice, NULL, NULL, &forgotten) && forgotten);
}

bool file_is_kept_by(const struct front *f, const struct gossip_member *m)
{
    const struct file_voter voter = {.id = m->credential.id, .slice = m->credential.slice_tag};

    return (m->meta.roles & NODE_ROLE_PEER) != 0 && !file_voter_is_removed(f, &voter);
}

static struct file_contact *find_contact(const struct file_replica *r, const struct node_id *id)
{
    for (uint32_t i = 1; i < r->agreement.peer_count; i++) {
        if (node_id_equal(&r->agreement.peers[i]->id, id)) {
            return file_contact_at(r, i);
        }
    }
    return NULL;
}

/* False: there are too many peers. */
static bool note_member(struct file_replica *r, const struct gossip_member *m)
{
    struct file_contact *c = find_contact(r, &m->credential.id);
    const bool alive = m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;

    if (c == NULL) {
        if (r->agreement.peer_count == FILE_PEERS_MAX) {
            return false;
        }
        c = calloc(1, sizeof *c);
        FLY_CHECK(c != NULL);
        c->peer.id = m->credential.id;
        c->peer.slice = m->credential.slice_tag;
        r->agreement.peers[r->agreement.peer_count++] = &c->peer;
    } else if (c->alive == alive && c->generation == m->generation) {
        return true;
    }
    c->alive = alive;
    c->generation = m->generation;
    c->peer.answers = false;
    c->has_news = true;
    c->poll = 0;
    c->due_ms = c->backoff_ms = 0;
    file_replica_wake(r);
    return true;
}

/* A node that has joined, and has met nobody yet, is not a cluster of one. */
static bool knows_all_members(const struct front *f)
{
    const struct front_config *c = &f->config;

    return c->links == NULL ||
           (f->open && !c->misses_members(c->agent_user) &&
            (c->tag == c->root_tag || c->directory->member_count > 1 || peers_count(c->peers) > 0));
}

void file_exchange_look(struct file_replica *r)
{
    const struct directory *d = r->f->config.directory;
    struct agreement *a = &r->agreement;
    bool knows_all = knows_all_members(r->f);

    for (uint32_t i = a->peer_count; i-- > 1;) {
        const struct gossip_member *m = directory_member(d, &a->peers[i]->id);
        if (m == NULL || !file_is_kept_by(r->f, m)) {
            free(a->peers[i]);
            a->peers[i] = a->peers[--a->peer_count];
            a->source = 0;
            file_replica_wake(r);
        }
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (!d->members[i].self && file_is_kept_by(r->f, &d->members[i])) {
            knows_all &= note_member(r, &d->members[i]);
        }
    }
    /* The removal of a voter that gossip does not list changes none of the above. */
    if (knows_all != a->knows_all_peers || a->peers[0]->votes.decided.voter_count > a->peer_count) {
        a->knows_all_peers = knows_all;
        file_replica_wake(r);
    }
}

void file_exchange_hurry(struct file_replica *r, bool has_news)
{
    for (uint32_t i = 1; i < r->agreement.peer_count; i++) {
        struct file_contact *c = file_contact_at(r, i);
        c->due_ms = c->backoff_ms = 0;
        c->has_news |= has_news;
    }
    r->due_ms = 0;
}

/* --- votes --- */

static void note_failure(struct file_replica *r, struct file_contact *c)
{
    c->backoff_ms = earlier_ms(2 * c->backoff_ms + RETRY_MS, RETRY_MAX_MS);
    c->due_ms = fly_clock_boot_ms() + c->backoff_ms;
    c->poll = 0;
    c->has_news = true;
    r->changed |= c->peer.answers;
    c->peer.answers = false;
}

static void on_polled(void *user, uint64_t number, struct rpc_reply *reply)
{
    struct file_replica *r = user;
    const Fly__V1__PollFileReply *m = (const Fly__V1__PollFileReply *)reply->message;

    for (uint32_t i = 1; i < r->agreement.peer_count; i++) {
        struct file_contact *c = file_contact_at(r, i);
        if (c->poll != number) {
            continue;
        }
        if (reply->status == FLY_OK && file_votes_read(m->votes, &c->peer.votes)) {
            c->peer.view = m->view;
            c->peer.answers = true;
            c->answered = number;
            c->poll = 0;
            c->backoff_ms = 0;
        } else {
            note_failure(r, c);
        }
        file_replica_wake(r);
    }
    rpc_reply_fini(reply);
}

static bool call_peer(struct file_replica *r, const struct file_peer *peer,
                      const struct rpc_method *method, const ProtobufCMessage *request,
                      links_done *done, uint64_t context)
{
    const struct remote_call remote = {.to = directory_member(r->f->config.directory, &peer->id),
                                       .method = method,
                                       .request = request,
                                       .timeout_ms = CALL_MS};

    return front_send(r->f, &remote, done, r, context);
}

static void poll_peer(struct file_replica *r, struct file_contact *c, int64_t now_ms)
{
    Fly__V1__PollFileRequest q = FLY__V1__POLL_FILE_REQUEST__INIT;

    q.has_news = c->has_news;
    c->has_news = false;
    c->poll = ++r->polls;
    c->due_ms = r->copy.contents == NULL
                    ? INT64_MAX
                    : now_ms + (int64_t)r->agreement.peer_count * POLL_MS_PER_PEER;
    if (!call_peer(r, &c->peer, &rpc_machines_file_nodes_poll, &q.base, on_polled, c->poll)) {
        note_failure(r, c);
    }
}

void file_exchange_serve_poll(struct file_replica *r, const struct front_request *in)
{
    const Fly__V1__PollFileRequest *q = in->message;
    const struct peer *caller = rpc_call_peer(in->call);
    struct file_contact *c = find_contact(r, &caller->node.id);
    Fly__V1__PollFileReply reply = FLY__V1__POLL_FILE_REPLY__INIT;
    struct pool pool = {0};

    if (c == NULL) {
        r->look_ms = r->due_ms = 0;
    } else if (q->has_news) {
        c->due_ms = r->due_ms = 0;
    }
    reply.votes = file_votes_message(&r->agreement.peers[0]->votes, &pool);
    reply.view = r->agreement.peers[0]->view;
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

int64_t file_exchange_turn(struct file_replica *r, int64_t now_ms)
{
    int64_t due_ms = file_fetch_turn(r, now_ms);

    if (r->fetch.failed) { /* the source may have died, or have other rows by now */
        r->fetch.failed = false;
        file_exchange_hurry(r, false);
    }
    for (uint32_t i = 1; i < r->agreement.peer_count; i++) {
        struct file_contact *c = file_contact_at(r, i);
        if (c->alive && c->poll == 0 && c->due_ms <= now_ms) {
            poll_peer(r, c, now_ms);
        }
        if (c->alive && c->poll == 0) {
            due_ms = earlier_ms(due_ms, c->due_ms);
        }
    }
    return due_ms;
}
