/*
 * shared - what all parts of a dash know of it: what it is made with, whom a token speaks for, what
 * it counts.
 */
#ifndef FLY_DASH_SHARED_H
#define FLY_DASH_SHARED_H

#include <stddef.h>
#include <stdint.h>

#include "proto/auth/token_claims.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    DASH_CONNECTIONS_MAX = 8192,
    DASH_TLS_DESCRIPTORS = 3, /* of a connection over https; else it has one */
    DASH_FLUSH_MS = 16,       /* between frames, with few browsers; see dash_pace_ms */
    DASH_FLUSH_MAX_MS = 250,  /* with very many */
    DASH_SESSION_KEY_SIZE = 32,
    DASH_ENDED_SIZE_MAX = 8 + 32 * 4097,
};

/* Whom a token speaks for; the verifier's word. */
struct dash_who {
    char subject[TOKEN_SUBJECT_SIZE];
    uint32_t scopes; /* set of enum token_scope */
    int64_t expires_ms;
};

/* With it the sessions of browsers outlive the dash. */
struct dash_sessions {
    uint8_t key[DASH_SESSION_KEY_SIZE]; /* secret: the same at each start, and no other dash's */
    struct fly_bytes ended; /* which were signed out, as `keep` was given it last; empty: none */
    /* Stores at most DASH_ENDED_SIZE_MAX bytes, also against power loss. One call at a time, on a
     * thread that may wait. NULL: who signs out may be in again after a restart. */
    enum fly_status (*keep)(void *user, struct fly_bytes ended, struct fly_error *error);
    void *user;
};

struct api_platform;

/* All copied before dash_create returns, but for what is called, `platform` and `user`. */
struct dash_config {
    const char *host;     /* numeric, to bind */
    uint16_t port;        /* 0: any */
    const char *cert_pem; /* NULL: http; with key_pem: https */
    const char *key_pem;
    const char *cert_ca_pem; /* the cluster's CA, if it has signed cert_pem; else NULL */
    const char *node;        /* this node's name */
    const char *region;      /* this node's; "": none */
    const char *cluster;     /* 32 hex digits */
    const char *ui_dir;      /* NULL: the embedded pages; else served from here (for development) */
    const char *release_dir; /* offered for download; NULL: none */
    const char *edges;       /* where actions go: as FLYRPC_EDGE; see dash_set_edges */
    const char *ca_pem;      /* of the cluster's TLS; NULL: edges are on loopback */
    uint32_t machines_max;   /* 0: 1 << 17 */
    uint32_t connections_max;     /* 0: DASH_CONNECTIONS_MAX, and never more */
    uint32_t launches_per_minute; /* of one address; 0: 30, without reservations */
    uint32_t vms_max; /* that launches through this dash may bring the cluster to; 0: no limit */
    const char *autospawn;       /* regions with commas between; NULL: nothing starts by itself */
    const char *autospawn_token; /* with scopes launch, read, destroy; as it stands in its file */
    const char *autospawn_file;  /* which one, for the words of a refusal; NULL: not said */
    struct dash_sessions sessions;
    const struct api_platform *platform; /* NULL: only the cluster's routes */
    /* Who a token speaks for now. On the dash's thread, one at a time; about 100 µs when it is new.
     * UNAUTHENTICATED with the words for a person; RESOURCE_EXHAUSTED: later. */
    enum fly_status (*verify)(void *user, const char *token, size_t size, int64_t wall_ms,
                              struct dash_who *out, struct fly_error *error);
    void *user;
};

struct dash_counters {
    uint32_t browsers; /* WebSockets now */
    uint64_t frames;   /* flushed */
    uint64_t resyncs;  /* browsers that fell behind, and were told */
    uint64_t requests;
    uint64_t refused; /* 4xx and connections turned away */
    uint32_t pace_ms; /* between frames now */
};

#endif
