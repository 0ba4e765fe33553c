/*
 * etcd - transactions on an etcd cluster: one connection, to whichever of its servers answers,
 * and in time to the one that leads.
 *
 * A request is sent until it has an answer: again after an error, and to the next server when a
 * connection breaks or nothing comes. So it may happen more than once, and must say when it may.
 * Shell; all on the loop's thread.
 */
#ifndef FLY_ETCD_ETCD_H
#define FLY_ETCD_ETCD_H

#include <uv.h>

#include "node/etcd/h2_tls.h"
#include "proto/base/bytes.h"

struct etcd;

enum { ETCD_SERVERS_MAX = 8, ETCD_SILENT_MS = 250, ETCD_OWN_MS = 800, ETCD_ALONE_MS = 3000 };

/* Servers that somebody else connects to. */
struct etcd_dialer {
    unsigned (*count)(void *user);        /* how many there are now */
    int (*dial)(void *user, unsigned at); /* a connected stream socket; -1: not now */
    void *user;
};

struct etcd_config {
    uv_loop_t *loop;
    const char *servers;       /* "http://10.0.0.5:2379,https://etcd-2:2379"; "": … */
    struct etcd_dialer dialer; /* … these */
    struct h2_tls_files tls;
};

/* INVALID_ARGUMENT says what is wrong with the servers or files. */
enum fly_status etcd_check(const struct etcd_config *config, struct fly_error *error);
enum fly_status etcd_create(struct etcd **out, const struct etcd_config *config,
                            struct fly_error *error);
/* No request may be left. closed() follows from the loop. */
void etcd_close(struct etcd *e, void (*closed)(void *user), void *user);

/* `request`: a packed TxnRequest, from malloc, freed by this. */
void etcd_txn(struct etcd *e, struct fly_bytes request, uint64_t id,
              void (*answered)(void *user, uint64_t id, struct fly_bytes reply), void *user);
/* Any other call, once. The request is as above. UNAVAILABLE: it may have been done. */
typedef void etcd_done(void *user, enum fly_status status, const char *text,
                       struct fly_bytes reply);
void etcd_call(struct etcd *e, const char *path, struct fly_bytes request, etcd_done *done,
               void *user);
/* Nobody waits for the answers of this user any more. */
void etcd_drop(struct etcd *e, const void *user);
/* This server is of no use: what follows is asked of the next one. */
void etcd_move_on(struct etcd *e);
/* This answer is late: it is asked for once more, and if the server is silent, of the next one. */
void etcd_doubt(struct etcd *e, const void *user, uint64_t id);
/* Leaders of slices take terms above this one; 0 at first. */
void etcd_set_term_floor(struct etcd *e, uint64_t term);
uint64_t etcd_term_floor(const struct etcd *e);
/* The first leader above that floor skips so many numbers; 0 at first, for a random count. */
void etcd_set_skip(struct etcd *e, uint32_t numbers);
/* A log that has reached `from_term` skips these instead; 0: it does not. */
void etcd_set_later_skip(struct etcd *e, uint64_t from_term, uint32_t numbers);
uint32_t etcd_skip(const struct etcd *e, uint64_t term);
/* While two stores wait for an admin's choice, no slice takes a launch. */
void etcd_set_disputed(struct etcd *e, bool is_disputed);
bool etcd_is_disputed(const struct etcd *e);
/* It has lately refused a write because of its quota. */
bool etcd_is_full(const struct etcd *e);
/* Its disks are slow, or its members are distant: it may be silent for longer. `distance_ms` is
 * the round trip to the farthest managed member. */
void etcd_be_patient(struct etcd *e, int64_t disks_ms, int64_t distance_ms);
/* How much longer than on a LAN an answer may take, because of distance alone. */
int64_t etcd_allowance_ms(const struct etcd *e);
/* How much longer than on a LAN with fast disks an answer may take. */
int64_t etcd_patience_ms(const struct etcd *e);

#endif
