#include "node/cluster/peers/router.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/slice_wire.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/nng/transport_nng.h"
#include "proto/wire/validate.h"

/* A node accepts 1,024 connections. In a larger cluster, second links would take those of clients.
 */
enum { NNG_MEMBERS_MAX = 256 };
/* In a larger cluster, few nodes launch on any one owner, and a link opens with the first launch.
 */
enum { NNG_EAGER_MEMBERS_MAX = 8 };

/* A call on its way to another node. */
struct flight {
    uint64_t cookie;
    uint32_t to;
    bool under_way;
    bool given_up; /* its outcome was told */
    struct node_id node;
    struct links *links;
    enum owner_call_kind kind;
    uint32_t next_free;
    bool has_token;
    uint8_t token_hash[TOKEN_HASH_SIZE];
};

struct hosted {
    uint32_t tag;
    struct host *host; /* NULL: free */
};

struct router {
    struct router_config config;
    struct router_hooks hooks;
    void *user;
    struct hosted hosted[ROUTER_HOSTS_MAX];
    uint32_t hosted_count; /* places that were ever used */
    uint32_t key_home;
    struct flight *flights;
    uint32_t fresh_flight; /* flights from here on were never used: their pages are not there */
    uint32_t free_flight;  /* + 1, of those given back */
    uint32_t flight_count;
    struct links *nng_links; /* or NULL */
    uint64_t nng_calls;
    uint64_t socket_calls;
    uint64_t moves; /* of the directory, that were looked at */
};

struct router *router_create(const struct router_config *config)
{
    struct router *r = calloc(1, sizeof *r);

    FLY_CHECK(r != NULL);
    r->config = *config;
    r->flights = calloc(ROUTER_FLIGHTS_MAX, sizeof *r->flights);
    FLY_CHECK(r->flights != NULL);
    if (config->identity != NULL) {
        r->nng_links = links_create(&(struct links_config){.identity = config->identity,
                                                           .mailbox = config->mailbox,
                                                           .dialer = &transport_nng_dialer});
    }
    return r;
}

void router_close(struct router *r)
{
    if (r != NULL && r->nng_links != NULL) {
        links_close(r->nng_links);
    }
}

bool router_idle(const struct router *r)
{
    return r == NULL || r->nng_links == NULL || links_idle(r->nng_links);
}

uint64_t router_calls_sent(const struct router *r, bool nng)
{
    return nng ? r->nng_calls : r->socket_calls;
}

void router_destroy(struct router *r)
{
    if (r != NULL) {
        FLY_CHECK(r->flight_count == 0);
        links_destroy(r->nng_links);
        free(r->flights);
        free(r);
    }
}

void router_listen(struct router *r, const struct router_hooks *hooks, void *user)
{
    r->hooks = *hooks;
    r->user = user;
}

static struct host *hosted(const struct router *r, uint32_t tag)
{
    for (uint32_t i = 0; i < r->hosted_count; i++) {
        if (r->hosted[i].tag == tag && r->hosted[i].host != NULL) {
            return r->hosted[i].host;
        }
    }
    return NULL;
}

void router_attach(struct router *r, uint32_t tag, struct host *host)
{
    uint32_t i = 0;

    while (i < r->hosted_count && r->hosted[i].tag != tag) {
        i++;
    }
    FLY_CHECK(i < ROUTER_HOSTS_MAX);
    r->hosted[i] = (struct hosted){.tag = tag, .host = host};
    r->hosted_count += i == r->hosted_count;
    if (host != NULL) {
        host_set_key_home(host, r->key_home);
    }
}

void router_set_key_home(struct router *r, uint32_t tag)
{
    r->key_home = tag;
    for (uint32_t i = 0; i < r->hosted_count; i++) {
        if (r->hosted[i].host != NULL) {
            host_set_key_home(r->hosted[i].host, tag);
        }
    }
}

uint32_t router_key_home(const struct router *r)
{
    return r->key_home;
}

struct owner *router_owner(const struct router *r, uint32_t tag)
{
    struct host *host = hosted(r, tag);

    return host != NULL ? host_owner(host) : NULL;
}

void router_call_here(struct router *r, uint32_t tag, const struct owner_call *call,
                      struct owner_now now)
{
    const bool places = call->kind == OWNER_OPEN || call->kind == OWNER_EARMARK;

    if ((call->description.size > 0 || (call->succeeds && places)) && r->config.run != NULL &&
        tag == r->config.tag) {
        r->config.run(r->config.user, call, now);
    } else {
        host_call(hosted(r, tag), call, now);
    }
}

void router_answer(struct router *r, const struct owner_answer *answer, struct owner_now now)
{
    r->hooks.answer(r->user, answer, now);
}

/* Why the owner's node did not take the call. */
static Fly__V1__Reason reason_of(const struct rpc_reply *reply)
{
    Fly__V1__Reason reason = FLY__V1__REASON__REASON_NONE;
    _Alignas(16) uint8_t memory[4096];
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    struct fly_error error;

    if (reply->detail.size > 0 && validate_message(&fly__v1__refusal__descriptor, reply->detail,
                                                   arena.size, NULL, &error) == FLY_OK) {
        const ProtobufCMessage *m =
            validate_unpack(&fly__v1__refusal__descriptor, reply->detail, &arena);
        reason = m != NULL ? ((const Fly__V1__Refusal *)m)->reason : reason;
    }
    return reason;
}

/* The node's refusal of a call that no owner saw, where trying again does not help. */
static bool final_refusal(const struct rpc_reply *reply, Fly__V1__Reason reason)
{
    return reason != FLY__V1__REASON__REASON_TOKEN_UNKNOWN &&
           reason != FLY__V1__REASON__REASON_NOT_LEADER &&
           (reply->status == FLY_UNAUTHENTICATED || reply->status == FLY_PERMISSION_DENIED ||
            reply->status == FLY_INVALID_ARGUMENT || reply->status == FLY_FAILED_PRECONDITION ||
            reply->status == FLY_UNIMPLEMENTED);
}

static void refused(struct router *r, const struct flight *f, const struct rpc_reply *reply,
                    struct owner_now now)
{
    Fly__V1__Reason reason = reason_of(reply);

    if (final_refusal(reply, reason)) {
        const struct owner_answer answer = {.cookie = f->cookie,
                                            .kind = f->kind,
                                            .code = OWNER_REFUSED,
                                            .status = reply->status,
                                            .text = text_intern(reply->text)};
        router_answer(r, &answer, now);
    } else {
        r->hooks.not_sent(r->user, f->cookie, now);
    }
}

static void call_done(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct router *r = user;
    const struct flight f = r->flights[context];
    const struct owner_now now = host_now();
    struct owner_answer answer;
    struct fly_error error;

    r->flights[context].under_way = false;
    r->flights[context].next_free = r->free_flight;
    r->free_flight = (uint32_t)context + 1;
    r->flight_count--;
    if (f.given_up) {
        rpc_reply_fini(reply);
        return;
    }
    if (reply->status == FLY_OK) {
        if (slice_answer_read((const Fly__V1__SliceCallReply *)reply->message, f.kind, &answer,
                              &error) == FLY_OK) {
            answer.cookie = f.cookie;
            router_answer(r, &answer, now);
        } else {
            r->hooks.lost(r->user, f.cookie, now);
        }
    } else if (!reply->sent) {
        refused(r, &f, reply, now);
    } else {
        r->hooks.lost(r->user, f.cookie, now);
    }
    rpc_reply_fini(reply);
}

/* Opens the libnng links before the first launch needs them. */
static void connect_to_owners(struct router *r, int64_t now_ms)
{
    const struct directory *d = r->config.directory;

    links_update(r->nng_links, d);
    for (uint32_t i = 0; i < d->slice_count && d->member_count <= NNG_EAGER_MEMBERS_MAX; i++) {
        const struct gossip_member *owner = directory_member(d, &d->slices[i].owner);
        if (owner != NULL && !owner->self && owner->state == GOSSIP_ALIVE) {
            links_want(r->nng_links, &owner->credential.id, now_ms);
        }
    }
}

void router_members(struct router *r, struct owner_now now)
{
    if (r->nng_links != NULL) {
        connect_to_owners(r, now.boot_ms);
    }
    if (r->moves == r->config.directory->moves) {
        return;
    }
    r->moves = r->config.directory->moves;
    for (uint32_t i = 0; i < r->fresh_flight && r->flight_count > 0; i++) {
        struct flight *f = &r->flights[i];
        const struct directory_slice *s =
            f->under_way && !f->given_up ? directory_slice(r->config.directory, f->to) : NULL;
        if (s != NULL && !node_id_equal(&s->owner, &f->node)) {
            f->given_up = true;
            r->hooks.lost(r->user, f->cookie, now);
        }
    }
}

/* Whoever waits for the call may have no time left: then an owner must not begin it. What ends
 * something that was begun must get there all the same. */
static struct rpc_call_options options_of(enum owner_call_kind kind, const struct rpc_call *parent)
{
    bool begins = kind == OWNER_OPEN || kind == OWNER_EARMARK || kind == OWNER_DESTROY ||
                  kind == OWNER_WANT || kind == OWNER_EXTEND || kind == OWNER_RENEW ||
                  kind == OWNER_ACCESS;
    struct rpc_call_options options = {.timeout_ms = ROUTER_CALL_MS};

    if (parent != NULL && begins) {
        options.parent = parent;
    } else if (parent != NULL) {
        options.trace = *rpc_call_trace(parent);
    }
    return options;
}

static enum fly_status send_call(struct router *r, uint32_t to, const struct owner_call *call,
                                 const struct rpc_call_options *options, struct owner_now now,
                                 uint32_t i)
{
    const struct flight *f = &r->flights[i];
    struct slice_call_message message;
    Fly__V1__SliceRunRequest run = FLY__V1__SLICE_RUN_REQUEST__INIT;
    bool runs = call->description.size > 0;

    slice_call_fill(&message, to, call, f->has_token ? f->token_hash : NULL);
    run.call = &message.pb;
    run.workload = (ProtobufCBinaryData){.len = call->description.size,
                                         .data = (uint8_t *)call->description.data};
    run.env = (ProtobufCBinaryData){.len = call->env.size, .data = (uint8_t *)call->env.data};
    return links_call(f->links, &f->node, runs ? &rpc_slice_run : &rpc_slice_call,
                      runs ? &run.base : &message.pb.base, options, now.boot_ms, call_done, r, i);
}

static struct links *links_to(struct router *r, const struct node_id *owner, int64_t now_ms)
{
    if (r->nng_links == NULL) {
        return r->config.links;
    }
    if (links_open(r->nng_links, owner)) {
        return r->nng_links;
    }
    if (r->config.directory->member_count <= NNG_MEMBERS_MAX) {
        links_want(r->nng_links, owner, now_ms);
    }
    return r->config.links;
}

static bool call_away(struct router *r, uint32_t to, const struct owner_call *call,
                      const char *token, const struct rpc_call *parent, struct owner_now now)
{
    const struct rpc_call_options options = options_of(call->kind, parent);
    const struct gossip_member *owner = directory_owner(r->config.directory, to);

    if (r->config.links == NULL || owner == NULL || owner->self ||
        (r->free_flight == 0 && r->fresh_flight == ROUTER_FLIGHTS_MAX)) {
        return false;
    }
    bool fresh = r->free_flight == 0;
    uint32_t i = fresh ? r->fresh_flight : r->free_flight - 1;
    struct flight *f = &r->flights[i];
    uint32_t next_free = f->next_free;
    *f = (struct flight){.cookie = call->cookie,
                         .to = to,
                         .node = owner->credential.id,
                         .links = links_to(r, &owner->credential.id, now.boot_ms),
                         .kind = call->kind,
                         .next_free = next_free,
                         .has_token = token != NULL};
    if (token != NULL) {
        peer_token_hash(token, f->token_hash);
        if (!links_present(f->links, &f->node, token, f->token_hash, now.boot_ms)) {
            return false;
        }
    }
    if (send_call(r, to, call, &options, now, i) != FLY_OK) {
        return false;
    }
    if (fresh) {
        r->fresh_flight++;
    } else {
        r->free_flight = next_free;
    }
    f->under_way = true;
    r->flight_count++;
    r->nng_calls += f->links == r->nng_links;
    r->socket_calls += f->links != r->nng_links;
    return true;
}

static bool forgotten(const struct router *r, uint32_t to)
{
    bool is = false;

    return r->config.seen != NULL && seen_find(r->config.seen, to, NULL, NULL, &is) && is;
}

/* Nobody speaks for a slice that was declared lost: what came of its keys and earmarks is given up,
 * and its VMs are gone (DESIGN 4.10). */
static enum owner_code code_of_lost(enum owner_call_kind kind)
{
    switch (kind) {
    case OWNER_DESTROY:
    case OWNER_WANT:
    case OWNER_OBSERVE:
    case OWNER_EXTEND:
    case OWNER_RENEW:
    case OWNER_ACCESS:
        return OWNER_NOT_FOUND;
    case OWNER_EARMARK:
        return OWNER_ELSEWHERE;
    case OWNER_DONE:
    case OWNER_RELEASE:
        return OWNER_DONE_OK;
    case OWNER_OPEN:
    case OWNER_COMMIT:
    case OWNER_BIND:
    case OWNER_CLOSE:
    case OWNER_CANCEL:
    case OWNER_MACHINE:
    case OWNER_LOSS:
    default:
        return OWNER_KEY_EXPIRED;
    }
}

bool router_call(struct router *r, uint32_t to, const struct owner_call *call, const char *token,
                 const struct rpc_call *parent, struct owner_now now)
{
    if (forgotten(r, to)) {
        const struct owner_answer lost = {
            .cookie = call->cookie, .kind = call->kind, .code = code_of_lost(call->kind)};
        router_answer(r, &lost, now);
        return true;
    }
    if (router_owner(r, to) != NULL || (to == r->config.tag && hosted(r, to) != NULL &&
                                        !directory_led_by_another(r->config.directory, to))) {
        router_call_here(r, to, call, now);
        return true;
    }
    return call_away(r, to, call, token, parent, now);
}
