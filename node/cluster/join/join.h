/*
 * join - how a new node becomes a member: both sides of fly/v1/join.proto.
 *
 *   joiner                                    admitting node
 *   Begin(nonce)                  ──▶
 *                                 ◀──   CA's key, its credential, a fresh X25519 key, signed
 *   is that the CA of my token? is this node vouched for? did it sign my nonce?
 *   Admit(sealed: secret, keys)   ──▶
 *                                       is the token good for this? count it, durably
 *                                 ◀──   sealed: record, credential, certificates, group key
 *   does it verify? is it for my keys? write the folder
 *
 * The joiner says its secret only to a node that the CA of its token vouches for, and sealed to a
 * key that lives for seconds; so the connection itself need not be trusted. The admitting side
 * keeps two such keys, the current one and the one before, for all joiners: no table that strangers
 * could fill. Its answers are rate bounded. One thread. Shell (libsodium's and libssl's
 * randomness); the RPC calls of `flynode join` stand in join_call.c. Source: DESIGN 9.
 */
#ifndef FLY_NODE_CLUSTER_JOIN_JOIN_H
#define FLY_NODE_CLUSTER_JOIN_JOIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/join.pb-c.h"
#include "node/cluster/join/join_reach.h"
#include "node/cluster/keys/admission.h"
#include "node/cluster/keys/contacts.h"
#include "node/config/config.h"
#include "node/statedir/identity.h"

enum {
    JOIN_NONCE_SIZE = 32,
    JOIN_BOX_SIZE = 32,
    JOIN_BOX_LIFE_MS = 10000, /* then another; the one before is taken as long again */
    JOIN_RATE_PER_S = 20,     /* Begin and Admit together */
    JOIN_BURST = 64,
    JOIN_SECRET_MAX = 2048,   /* a packed JoinSecret */
    JOIN_WELCOME_MAX = 24576, /* a packed JoinWelcome */
    JOIN_SEAL_OVERHEAD = 48,
    JOIN_URL_SIZE = 80,
    JOIN_HOLDER_ROLES = NODE_ROLE_ADMIT | NODE_ROLE_DASH, /* what a promotion adds */
};

struct join_now {
    int64_t boot_ms;
    int64_t wall_ms;
    /* From where the joiner calls, "10.0.0.7:40312" or "[fd00::7]:40312"; NULL: not known. Its
     * certificate is good for that address: nodes have some that all others reach without
     * translation, and no node gets another's by asking for it. */
    const char *remote;
    uint32_t version; /* the cluster's; 0: it has stored none */
};

/* --- addresses of a token --- */

/* False: any address, or port 0. TLS unless it is loopback. */
bool join_address_from(const struct config_address *from, struct join_address *out);
/* ADDR, ADDR:PORT or a URL. */
bool join_address_parse(const char *text, struct join_address *out);
/* "tls+tcp://10.0.0.5:7401" */
void join_address_url(const struct join_address *a, char out[static JOIN_URL_SIZE]);

/* --- tokens --- */

/* Makes a token in the book and fills in the whole of *out, for join_token_encode; 1 to
 * JOIN_TOKEN_ADDRESSES_MAX addresses. Errors as admission_book_make; PERMISSION_DENIED: this node
 * could not give these roles. */
enum fly_status join_token_issue(const struct identity *identity, struct admission_book *book,
                                 uint32_t roles, int64_t life_ms, uint32_t uses,
                                 const struct join_address *addresses, uint8_t address_count,
                                 int64_t now_ms, struct join_token *out, struct fly_error *error);

/* --- the admitting side --- */

struct join_server;

/* What the node knows of its cluster. All are asked on the thread of Admit. */
struct join_hooks {
    void *user;
    /* Is that slice tag anybody's, member or slice, as far as is known? */
    bool (*tag_known)(void *user, uint32_t tag);
    /* Does another node than this one have the name? */
    bool (*name_taken)(void *user, const char *name, const struct node_id *id);
    /* Gossip addresses for the joiner to begin with, this node's own among them; how many. */
    uint8_t (*seeds)(void *user, char out[SETTINGS_SEEDS_MAX][SETTINGS_ADDRESS_SIZE]);
    /* The others may be NULL. Whether the node may have a credential, and which roles an admin has
     * granted it. `renews`: it has no token. */
    enum fly_status (*check)(void *user, const struct node_id *id, const char *name, bool renews,
                             uint32_t *granted, struct fly_error *error);
    /* Whether the node was a live member within the last day of measured time. */
    bool (*seen_lately)(void *user, const struct node_id *id);
    /* Replaces `address` with the one that a member advertises, if the member has answered there.
     */
    void (*member_address)(void *user, const struct node_id *id,
                           char address[static SETTINGS_ADDRESS_SIZE]);
    /* The book has counted a use. The node is admitted only if this succeeds. */
    enum fly_status (*confirm)(void *user, const struct admission_request *request,
                               struct fly_error *error);
    /* Calls join_probe_run for the bearer of a valid token. */
    void (*probe)(void *user, const struct join_probe *probe, struct join_probe_result *result);
};

/* Answers; `message` points into its struct and lives with it. */
struct join_begin_answer {
    Fly__V1__JoinBeginReply message;
    uint8_t ca[NODE_KEY_SIZE];
    uint8_t credential[CREDENTIAL_BYTES_MAX];
    uint8_t box[JOIN_BOX_SIZE];
    uint8_t signature[NODE_SIGNATURE_SIZE];
};
struct join_admit_answer {
    Fly__V1__JoinAdmitReply message;
    uint8_t sealed[JOIN_WELCOME_MAX + JOIN_SEAL_OVERHEAD];
    struct credential credential; /* of who was admitted: for the log */
    bool probed;                  /* the call asked only for a probe, so nobody was admitted */
    bool token_expired;           /* why the call was refused */
};

/* identity (with has_admission) and book are lent until destroy. */
struct join_server *join_server_create(const struct identity *identity, struct admission_book *book,
                                       const struct join_hooks *hooks);
/* Wipes the keys. NULL is fine. */
void join_server_destroy(struct join_server *server);
/* INVALID_ARGUMENT; RESOURCE_EXHAUSTED: too many at once, try again. */
enum fly_status join_server_begin(struct join_server *server,
                                  const Fly__V1__JoinBeginRequest *request, struct join_now now,
                                  struct join_begin_answer *answer, struct fly_error *error);
/* PERMISSION_DENIED: the token, its roles; ALREADY_EXISTS: the name; FAILED_PRECONDITION: this node
 * cannot give what is asked for; ABORTED: Begin again; INVALID_ARGUMENT, RESOURCE_EXHAUSTED. */
enum fly_status join_server_admit(struct join_server *server,
                                  const Fly__V1__JoinAdmitRequest *request, struct join_now now,
                                  struct join_admit_answer *answer, struct fly_error *error);

/* --- the joining side, between its two calls --- */

struct join_client {
    const struct join_token *token; /* lent */
    struct identity *identity;      /* lent; of identity_join_begin */
    uint32_t roles;
    bool asked; /* join_client_admit made a request */
    bool again; /* `held`, its credential so far, goes along */
    struct credential held;
    char name[NODE_NAME_SIZE];
    uint8_t nonce[JOIN_NONCE_SIZE];
    uint8_t reply_box[JOIN_BOX_SIZE];
    uint8_t reply_secret[JOIN_BOX_SIZE];
    uint8_t sealed[JOIN_SECRET_MAX + JOIN_SEAL_OVERHEAD];
    struct credential server; /* of the admitting node, verified */
    char server_url[JOIN_URL_SIZE];
    const struct join_probe *probe; /* lent; not NULL: join_client_admit asks only for this */
};

/* PERMISSION_DENIED: the token does not give these roles, or has expired. */
enum fly_status join_client_init(struct join_client *client, const struct join_token *token,
                                 struct identity *identity, const char *name, uint32_t roles,
                                 int64_t now_ms, struct fly_error *error);
void join_client_fini(struct join_client *client); /* wipes */
/* `request` points into the client. */
void join_client_begin(struct join_client *client, Fly__V1__JoinBeginRequest *request);
/* Looks at Begin's answer; only then makes the request that holds the secret. UNAUTHENTICATED: not
 * a node that the token's CA vouches for, and why. */
enum fly_status join_client_admit(struct join_client *client, const Fly__V1__JoinBeginReply *reply,
                                  int64_t now_ms, Fly__V1__JoinAdmitRequest *request,
                                  struct fly_error *error);
/* Opens and checks Admit's answer and fills in *identity (not yet saved). UNAUTHENTICATED: what
 * came is not what a member of this cluster gets. */
enum fly_status join_client_welcome(struct join_client *client,
                                    const Fly__V1__JoinAdmitReply *reply, int64_t now_ms,
                                    struct fly_error *error);

/* --- the whole of it, over RPC --- */

struct join_options {
    const char *dir;
    const struct join_token *token;
    uint32_t roles;
    struct node_settings settings; /* name told; seeds come with the welcome */
    int64_t timeout_ms;            /* for each address */
    struct contact *admitter;      /* not NULL: receives the node that answered */
    struct join_reach *reach;      /* not NULL: checks first that the cluster reaches the node */
};

/* Tries the token's addresses in turn until one answers, and saves what it gives. A folder whose
 * node's credential has run out stays what it is, with name, roles and slice. *identity holds the
 * folder's lock afterwards: identity_close. UNAVAILABLE, DEADLINE_EXCEEDED: nobody reached;
 * PERMISSION_DENIED, UNAUTHENTICATED: refused; FAILED_PRECONDITION: also if `reach` fails; the rest
 * as of the folder and the two calls. Blocks.
 */
enum fly_status join_call(const struct join_options *options, struct identity *identity,
                          struct fly_error *error);
/* Asks a node that admits for another credential, without a token, and saves it.
 * *identity is a copy of the one in force. Blocks. */
enum fly_status join_renew(struct identity *identity, const struct join_address *at,
                           int64_t timeout_ms, struct fly_error *error);
/* The same, for a credential that also has JOIN_HOLDER_ROLES. */
enum fly_status join_promote(struct identity *identity, const struct join_address *at,
                             int64_t timeout_ms, struct fly_error *error);

#endif
