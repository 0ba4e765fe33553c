/*
 * host_log - the log below a host, whichever it is: a folder here (journal.h), or in etcd
 * (etcd_log.h). Shell.
 */
#ifndef FLY_NODE_SLICE_HOST_LOG_H
#define FLY_NODE_SLICE_HOST_LOG_H

#include "node/slice/etcd_log.h"
#include "node/slice/journal/journal.h"

/* One of them, or none. */
struct host_log {
    struct journal *journal;
    struct etcd_log *etcd;
};

bool host_log_open(const struct host_log *l);
/* It takes an entry now. */
bool host_log_free(const struct host_log *l);
/* As journal_append. */
enum fly_status host_log_append(struct host_log *l, const uint8_t *data, size_t size,
                                struct fly_error *error);
void host_log_close(const struct host_log *l, void (*closed)(void *user), void *user);
/* As journal_stuck. */
bool host_log_stuck(const struct host_log *l);
void host_log_stats(const struct host_log *l, struct journal_stats *out);

#endif
