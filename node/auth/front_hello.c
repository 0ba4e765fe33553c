/*
 * front_hello - how a connection begins: a user shows a token, a node proves its credential.
 * Whoever shows neither is nobody: told of the cluster, but not of its machines.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/auth/auth.h"
#include "node/auth/connection_share.h"
#include "node/auth/feature_state.h"
#include "node/server/handler.h"
#include "node/statedir/renewal.h"
#include "proto/auth/hello.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/cluster_version.h"
#include "proto/model/old_member.h"
#include "proto/rpc/origin.h"
#include "proto/wire/validate.h"

enum { HELLO_ARENA_SIZE = 8192, HELLO_REPLY_MAX = 32768, EDGES_MAX = 16 };

/* The caller's words, checked and unpacked into `arena`; NULL: refused here. */
static const Fly__V1__Hello *read_hello(struct rpc_hello *hello, struct fly_arena *arena)
{
    const ProtobufCMessageDescriptor *type = &fly__v1__hello__descriptor;
    struct fly_bytes bytes = rpc_hello_bytes(hello);
    struct fly_error error;

    if (validate_message(type, bytes, arena->size, NULL, &error) != FLY_OK) {
        rpc_hello_refuse(hello, error.status, error.text, (struct fly_bytes){.size = 0});
        return NULL;
    }
    const ProtobufCMessage *message = validate_unpack(type, bytes, arena);
    FLY_CHECK(message != NULL);
    return (const Fly__V1__Hello *)message;
}

static void refuse_hello(struct rpc_hello *hello, const struct fly_error *error,
                         Fly__V1__Reason reason, bool retryable)
{
    struct refusal r;
    uint8_t detail[1024];

    refusal_set(&r, error->status, reason, retryable, NULL, "%s", error->text);
    size_t size = refusal_pack(&r, detail, sizeof detail);
    rpc_hello_refuse(hello, error->status, error->text,
                     (struct fly_bytes){.data = detail, .size = size});
}

/* Of two clocks nobody can tell which is wrong: the refused one hears that they differ. */
static void doubt_clock(const struct front *f, struct gate_refusal *why)
{
    const struct directory *d = f->config.directory;
    char text[DIRECTORY_CLOCK_SIZE] = "";
    size_t size = strlen(why->error.text);

    for (uint32_t i = 0; i < d->member_count && d->clocks == 2; i++) {
        const struct gossip_member *m = &d->members[i];
        directory_clock_text(d, m, text);
        if (text[0] != '\0' && why->for_time) {
            (void)snprintf(why->error.text + size, sizeof why->error.text - size, "; node %s: %s",
                           m->credential.name, text);
            return;
        }
    }
}

/* Whether the connection comes from this node's nng or gRPC listener. */
static bool is_relayed(const struct rpc_hello *hello)
{
    return strcmp(rpc_hello_remote(hello), "inproc") == 0;
}

static uint64_t client_address(const struct rpc_hello *hello, const Fly__V1__Hello *request)
{
    return rpc_origin_of(is_relayed(hello) ? request->remote : rpc_hello_remote(hello));
}

/* Who the token speaks for; NULL: not admitted, refused here. */
static struct peer *admit_user(struct front *f, struct rpc_hello *hello,
                               const Fly__V1__Hello *request, struct owner_now now)
{
    const char *token = request->token;
    uint64_t address = client_address(hello, request);
    struct gate_refusal why = {.reason = GATE_NONE};
    struct peer *peer = peer_create(PEER_USER);

    if (gate_admit_from(&f->gate, address, front_wall_ms(f, now), token, strlen(token), &peer->user,
                        &why) != FLY_OK) {
        doubt_clock(f, &why);
        refuse_hello(hello, &why.error, (Fly__V1__Reason)why.reason, why.reason == GATE_RATE);
        peer_destroy(peer);
        return NULL;
    }
    token_note_use(f, &peer->user, front_wall_ms(f, now));
    peer->token = strdup(token);
    FLY_CHECK(peer->token != NULL);
    return peer;
}

static struct hello_handshake handshake_of(struct front *f, struct rpc_hello *hello,
                                           const struct node_id *client)
{
    return (struct hello_handshake){.cluster = f->config.identity->record.id,
                                    .client_nonce = rpc_hello_client_nonce(hello),
                                    .server_nonce = rpc_hello_server_nonce(hello),
                                    .client = *client,
                                    .server = f->config.identity->credential.id};
}

/* Anybody can be refused, as often as they like: that must not fill a disk. */
static void log_refused(struct front *f, struct rpc_hello *hello, const struct fly_error *error,
                        struct owner_now now)
{
    if (now.boot_ms < auth_state(f)->refusal_log_ms) {
        auth_state(f)->refusals_unlogged++;
        return;
    }
    auth_state(f)->refusal_log_ms = now.boot_ms + FRONT_REFUSAL_LOG_MS;
    fly_log_warn("node.hello_refused", F_STR("remote", rpc_hello_remote(hello)),
                 F_STR("error", error->text), F_U64("unlogged", auth_state(f)->refusals_unlogged));
    auth_state(f)->refusals_unlogged = 0;
}

/* 0: the caller is another program. */
static uint32_t software_of(const char *agent, const char *program)
{
    const size_t size = strlen(program);

    return strncmp(agent, program, size) == 0 ? software_parse(agent + size) : 0;
}

/* True: refused here. */
static bool refuses_client(struct rpc_hello *hello, const char *agent)
{
    const uint32_t software = software_of(agent, "flyrpc/");
    char its[SOFTWARE_TEXT_SIZE];
    char needed[SOFTWARE_TEXT_SIZE];
    struct fly_error error;

    if (software == 0 || software >= SOFTWARE_PREVIOUS) {
        return false;
    }
    (void)fly_error_set(&error, FLY_FAILED_PRECONDITION,
                        "this flyrpc is %s, but the node runs " FLY_VERSION
                        " and needs %s or later: upgrade flyrpc",
                        software_format(software, its), software_format(SOFTWARE_PREVIOUS, needed));
    refuse_hello(hello, &error, FLY__V1__REASON__REASON_NONE, false);
    return true;
}

/* The node that a credential and a proof speak for; NULL: refused here. */
static struct peer *admit_node(struct front *f, struct rpc_hello *hello,
                               const Fly__V1__Hello *request, struct owner_now now)
{
    const struct fly_bytes credential = {request->credential.data, request->credential.len};
    const struct fly_bytes proof = {request->proof.data, request->proof.len};
    struct credential claimed;
    struct fly_error error;
    struct peer *peer = peer_create(PEER_NODE);
    enum fly_status status = credential_decode(credential.data, credential.size, &claimed, &error);

    if (status == FLY_OK) {
        const struct hello_handshake h = handshake_of(f, hello, &claimed.id);
        status = hello_verify(&h, HELLO_CLIENT, credential, proof, f->config.identity->record.ca,
                              now.wall_ms, &peer->node, &error);
    }
    if (status == FLY_OK) {
        status = key_store_check(f->config.key_store, &peer->node.id, peer->node.name, &error);
    }
    const uint32_t software = software_of(request->agent, "flynode/");
    const uint32_t version = f->config.directory->version;
    if (status == FLY_OK && software != 0 && software_is_too_old(software, version)) {
        status = fly_error_set(&error, FLY_UNAUTHENTICATED, "%s; " OLD_MEMBER_STEPS,
                               old_member_refusal(peer->node.name, software, version).text);
    }
    if (status != FLY_OK) {
        error.status = FLY_UNAUTHENTICATED;
        log_refused(f, hello, &error, now);
        refuse_hello(hello, &error, FLY__V1__REASON__REASON_NODE_INVALID, false);
        peer_destroy(peer);
        return NULL;
    }
    return peer;
}

/* To a node: this one's credential, and a proof over this very handshake. */
static void prove(struct front *f, struct rpc_hello *hello, const struct peer *peer,
                  uint8_t credential[static CREDENTIAL_BYTES_MAX],
                  uint8_t proof[static NODE_SIGNATURE_SIZE], Fly__V1__HelloReply *reply)
{
    const struct identity *self = f->config.identity;
    const struct hello_handshake h = handshake_of(f, hello, &peer->node.id);
    struct credential own;

    renewal_credential(self, &own);
    hello_sign(&h, HELLO_SERVER, &self->keys, own.tls_hash, proof);
    reply->credential.data = credential;
    reply->credential.len = credential_encode(&own, credential);
    reply->proof.data = proof;
    reply->proof.len = NODE_SIGNATURE_SIZE;
}

/* Where a client may go on when this node dies. */
static size_t living_edges(const struct front *f, char urls[static EDGES_MAX][DIRECTORY_URL_SIZE],
                           char *pointers[static EDGES_MAX])
{
    const struct directory *d = f->config.directory;
    size_t count = 0;

    for (uint32_t i = 0; i < d->member_count && count < EDGES_MAX; i++) {
        const struct gossip_member *m = &d->members[i];
        if ((m->credential.roles & m->meta.roles & NODE_ROLE_EDGE) != 0 && directory_serves(m)) {
            directory_rpc_url(m, urls[count]);
            pointers[count] = urls[count];
            count++;
        }
    }
    return count;
}

static void tell_edges(struct front *f, const struct front_request *in)
{
    char urls[EDGES_MAX][DIRECTORY_URL_SIZE];
    char *edges[EDGES_MAX];
    Fly__V1__EdgesReply reply = FLY__V1__EDGES_REPLY__INIT;

    reply.n_edges = living_edges(f, urls, edges);
    reply.edges = edges;
    rpc_call_reply(in->call, &reply.base);
}

static void accept_hello(struct front *f, struct rpc_hello *hello, struct peer *peer,
                         struct owner_now now)
{
    uint8_t packed[HELLO_REPLY_MAX];
    uint8_t credential[CREDENTIAL_BYTES_MAX];
    uint8_t proof[NODE_SIGNATURE_SIZE];
    char urls[EDGES_MAX][DIRECTORY_URL_SIZE];
    char *edges[EDGES_MAX];
    Fly__V1__HelloReply reply = FLY__V1__HELLO_REPLY__INIT;
    struct region_tags tags;

    tags.count = 0;
    reply.cluster = (char *)f->config.identity->record.id;
    reply.node = (char *)f->config.node_name;
    reply.version = FLY_VERSION;
    reply.cluster_version = f->config.directory->version;
    reply.time_ms = front_wall_ms(f, now);
    if (peer != NULL && peer->kind == PEER_USER) { /* nobody learns nothing of our machines */
        region_tags_fill(&tags, f->config.catalog);
        reply.n_edges = living_edges(f, urls, edges);
        reply.edges = edges;
        reply.distance_ms = (uint32_t)f->config.directory->peer_distance_ms;
    } else if (peer != NULL) {
        prove(f, hello, peer, credential, proof, &reply);
    }
    reply.n_tags = tags.count;
    reply.tags = tags.pointers;
    while (fly__v1__hello_reply__get_packed_size(&reply) > sizeof packed) {
        reply.n_tags /= 2; /* hints: half of them will do */
    }
    size_t size = fly__v1__hello_reply__pack(&reply, packed);
    rpc_hello_accept(hello, (struct fly_bytes){.data = packed, .size = size}, peer);
}

void front_hello(struct front *f, struct rpc_hello *hello, struct owner_now now)
{
    _Alignas(16) uint8_t memory[HELLO_ARENA_SIZE];
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Hello *request = read_hello(hello, &arena);
    struct peer *peer = NULL;

    if (request == NULL || refuses_client(hello, request->agent)) {
        return;
    }
    bool node = request->credential.len > 0;
    bool user = request->token[0] != '\0';
    if (node) {
        peer = admit_node(f, hello, request, now);
    } else if (user) {
        peer = admit_user(f, hello, request, now);
        if (peer != NULL) {
            peer->over_grpc = is_relayed(hello) && strcmp(request->agent, "grpc") == 0;
        }
    }
    if (peer == NULL && (node || user)) {
        return;
    }
    const uint64_t tenant = peer != NULL ? peer_tenant(peer) : client_address(hello, request) | 1;
    struct fly_error error;
    if (connection_share_check(peer, rpc_hello_load(hello, tenant), &error) != FLY_OK) {
        log_refused(f, hello, &error, now);
        refuse_hello(hello, &error, FLY__V1__REASON__REASON_OVERLOADED, true);
        peer_destroy(peer);
        return;
    }
    rpc_hello_set_tenant(hello, tenant);
    accept_hello(f, hello, peer, now);
}

void front_peer_gone(struct front *f, void *peer)
{
    (void)f;
    peer_destroy(peer);
}

const struct front_method hello_methods[] = {
    /* Clients call this by themselves, so it must not use up a user's rate. */
    {&rpc_edge_edges, .scope = TOKEN_SCOPE_ALL, .route = ROUTE_EDGE, .unmetered = true,
     .handle = tell_edges},
    {.method = NULL},
};
