#include "node/auth/key_holder.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/auth/feature_state.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/wire/metadata.h"

enum { PROBE_MS = 2000, CALL_MS = 10000 };

/* What issuer.key signs. The signed bytes of a token begin with a small integer, never with text.
 */
struct statement {
    char purpose[32];
    struct node_id node;
};

struct key_search {
    struct fly_list link;
    struct front *front;
    uint64_t cookie; /* of the user's call */
    int64_t retry_ms;
    int64_t connect_until_ms;
    bool issuer;      /* false: the call needs an admission key */
    bool unreachable; /* a node that may have the key did not answer */
    struct node_id asked;
    uint32_t count;
    struct node_id candidates[]; /* not asked yet, the most likely first */
};

static struct statement statement_for(const struct node_id *node)
{
    return (struct statement){.purpose = "flylight issuer key holder v1", .node = *node};
}

void key_holder_prove(struct front *f)
{
    const struct statement s = statement_for(&f->config.identity->credential.id);

    (void)crypto_sign_detached(f->issuer_proof, NULL, (const uint8_t *)&s, sizeof s,
                               f->issuer.bytes);
}

bool key_holder_proof_valid(const struct front *f, const struct node_id *node,
                            ProtobufCBinaryData proof)
{
    const struct statement s = statement_for(node);
    const struct key_view *keys = f->config.keys;

    /* during a rotation, the other node may be one step ahead or behind */
    for (uint32_t i = 0; proof.len == crypto_sign_BYTES && i < keys->issuer_count; i++) {
        if (crypto_sign_verify_detached(proof.data, (const uint8_t *)&s, sizeof s,
                                        keys->issuers[i].bytes) == 0) {
            return true;
        }
    }
    return false;
}

static const struct gossip_member *asked_member(const struct key_search *s)
{
    const struct directory *d = s->front->config.directory;

    for (uint32_t i = 0; i < d->member_count; i++) {
        if (node_id_equal(&d->members[i].credential.id, &s->asked)) {
            return &d->members[i];
        }
    }
    return NULL;
}

/* --- the user's call --- */

static void on_answer(void *front, uint64_t cookie, struct rpc_reply *reply)
{
    struct front *f = front;
    struct rpc_call *call = front_slot_give(&f->served, cookie);

    if (call != NULL && reply->status != FLY_OK && !reply->sent) {
        rpc_call_turn_away(call, reply->status, reply->text, reply->detail);
    } else if (call != NULL) {
        front_relay(f, call, reply);
    }
    rpc_reply_fini(reply);
}

static bool send_call(const struct key_search *s, const struct rpc_call *call)
{
    uint8_t metadata[FRAME_METADATA_MAX];
    struct fly_writer w = fly_writer_over(metadata, sizeof metadata);
    struct fly_error error;

    if (!front_method_of(s->front, call)->open &&
        metadata_put_text(&w, KEY_HOLDER_TOKEN, front_token(call), &error) != FLY_OK) {
        return false;
    }
    const struct remote_call remote = {.to = asked_member(s),
                                       .method = rpc_call_method(call),
                                       .request = rpc_call_request(call),
                                       .parent = call,
                                       .timeout_ms = CALL_MS,
                                       .metadata = {metadata, w.size}};
    const bool sent = front_send(s->front, &remote, on_answer, s->front, s->cookie);
    sodium_memzero(metadata, w.size);
    return sent;
}

static void refuse(const struct key_search *s)
{
    struct rpc_call *call = front_slot_give(&s->front->served, s->cookie);
    const char *key = s->issuer ? "issuer.key" : "an admission key";

    if (s->unreachable || s->count > 0) {
        front_turn_away(
            call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
            "`flyrpc cluster keys` shows which nodes hold the key, and whether they are running",
            "no node with %s is reachable", key);
    } else {
        front_turn_away(
            call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
            "start a node that holds the key; `flyrpc cluster keys` shows the key holders",
            "no running node has %s", key);
    }
}

/* --- the search --- */

static links_done on_probed;

static bool send_probe(struct key_search *s, const struct rpc_call *call)
{
    const Fly__V1__HostRequest request = FLY__V1__HOST_REQUEST__INIT;
    const struct remote_call remote = {.to = asked_member(s),
                                       .method = &rpc_slice_host,
                                       .request = &request.base,
                                       .parent = call,
                                       .timeout_ms = PROBE_MS};

    return front_send(s->front, &remote, on_probed, s, 0);
}

/* Asks the next connected candidate, waits for a connection, or ends the search. */
static void advance(struct key_search *s)
{
    const struct rpc_call *call = front_slot_peek(&s->front->served, s->cookie);
    const int64_t now_ms = host_now().boot_ms;

    if (call == NULL) {
        free(s);
        return;
    }
    for (uint32_t i = 0; i < s->count; i++) {
        s->asked = s->candidates[i];
        if (send_probe(s, call)) {
            s->count--;
            memmove(&s->candidates[i], &s->candidates[i + 1], (s->count - i) * sizeof s->asked);
            return;
        }
    }
    if (s->count > 0 && now_ms < s->connect_until_ms) {
        s->retry_ms = now_ms + LINK_PAUSE_MS;
        fly_list_append(&auth_state(s->front)->key_searches, &s->link);
    } else {
        refuse(s);
        free(s);
    }
}

static void on_probed(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct key_search *s = user;
    const struct rpc_call *call = front_slot_peek(&s->front->served, s->cookie);
    const Fly__V1__HostReply *host = (const Fly__V1__HostReply *)reply->message;
    const bool answered = reply->status == FLY_OK;
    /* For an admission key, the role in the candidate's credential is the proof. */
    const bool holds =
        answered && (!s->issuer || key_holder_proof_valid(s->front, &s->asked, host->issuer_proof));

    (void)context;
    rpc_reply_fini(reply);
    if (call != NULL && holds && send_call(s, call)) {
        free(s);
    } else {
        s->unreachable = s->unreachable || holds || !answered;
        advance(s);
    }
}

static void add_candidates(struct key_search *s, uint32_t admit_role)
{
    const struct directory *d = s->front->config.directory;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (m->self || (m->credential.roles & NODE_ROLE_ADMIT) != admit_role) {
            continue;
        }
        if (m->state == GOSSIP_DEAD || m->state == GOSSIP_LEFT) {
            s->unreachable = true;
        } else {
            s->candidates[s->count++] = m->credential.id;
        }
    }
}

void key_holder_forward(struct front *f, struct rpc_call *call)
{
    /* Anonymous callers can start searches, so searches must leave slots for other calls. */
    if (f->served.count >= FRONT_SERVED_MAX / 2) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    struct key_search *s =
        calloc(1, sizeof *s + f->config.directory->member_count * sizeof s->asked);
    FLY_CHECK(s != NULL);
    s->front = f;
    s->cookie = front_slot_take(&f->served, call);
    s->issuer = front_method_of(f, call)->route == ROUTE_ISSUER;
    s->connect_until_ms = host_now().boot_ms + LINK_CONNECT_MS;
    add_candidates(s, NODE_ROLE_ADMIT);
    if (s->issuer) {
        add_candidates(s, 0);
    }
    advance(s);
}

static struct key_search *first_waiting(const struct front *f)
{
    return FLY_CONTAINER(auth_state(f)->key_searches.next, struct key_search, link);
}

int64_t key_holder_deadline(const struct front *f)
{
    return fly_list_empty(&auth_state(f)->key_searches) ? INT64_MAX : first_waiting(f)->retry_ms;
}

void key_holder_turn(struct front *f, int64_t now_ms)
{
    while (key_holder_deadline(f) <= now_ms) {
        struct key_search *s = first_waiting(f);
        fly_list_drop(&s->link);
        advance(s);
    }
}

void key_holder_destroy(struct front *f)
{
    for (struct fly_list *at = auth_state(f)->key_searches.next;
         at != &auth_state(f)->key_searches;) {
        struct key_search *s = FLY_CONTAINER(at, struct key_search, link);
        at = at->next;
        free(s);
    }
}
