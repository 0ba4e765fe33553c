/*
 * etcd_log - a slice's log in etcd, as a journal (journal.h) is one in a folder.
 *
 * It follows what is written there, whoever leads, and leads itself when it is to; then it takes an
 * entry at a time. Shell: etcd, libuv's pool for snapshots; all on the loop's thread but encode().
 */
#ifndef FLY_NODE_SLICE_ETCD_LOG_H
#define FLY_NODE_SLICE_ETCD_LOG_H

#include "node/etcd/etcd.h"
#include "node/slice/journal/journal.h"
#include "proto/base/bytes.h"

struct etcd_log;

struct etcd_log_config {
    struct uv_loop_s *loop;
    struct etcd *etcd;
    const char *cluster;
    uint32_t tag;
    /* As a journal's, but: nothing is called before the open returns; restore() is on the loop;
     * another lead() needs another open; failed() also when another node leads. */
    struct journal_hooks hooks;
    bool founds;  /* leads a log that nobody wrote in, too */
    bool expects; /* it led there before */
    /* This node led after etcd_log_mark said `mark`. */
    void (*proved)(void *user, uint64_t mark);
    void *user;
    /* What another log came to, in `term`; this one begins with it. From malloc, freed by this. */
    struct fly_bytes founding;
    uint64_t founding_term;
};

void etcd_log_open(struct etcd_log **out, const struct etcd_log_config *config);
/* closed() follows from the loop. */
void etcd_log_close(struct etcd_log *l, void (*closed)(void *user), void *user);
/* Whether it is to lead. */
void etcd_log_want(struct etcd_log *l, bool wanted);
void etcd_log_look(struct etcd_log *l);
/* It leads, and takes an entry now. */
bool etcd_log_free(const struct etcd_log *l);
/* Only then; ends in apply() or failed(). */
void etcd_log_append(struct etcd_log *l, const uint8_t *data, size_t size);
/* It goes on elsewhere, from the state as it is now. Only when it is free and nothing was written
 * since it led; ends in failed(), with CANCELLED if no other node led meanwhile. */
void etcd_log_leave(struct etcd_log *l);
/* What is said now is true once proved() had this number. */
uint64_t etcd_log_mark(struct etcd_log *l);
/* It led a moment ago: what is read from its state is that old at most. */
bool etcd_log_leads(const struct etcd_log *l);
void etcd_log_stats(const struct etcd_log *l, struct journal_stats *out);

#endif
