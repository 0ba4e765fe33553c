#include "node/slice/host_log.h"

bool host_log_open(const struct host_log *l)
{
    return l->journal != NULL || l->etcd != NULL;
}

bool host_log_free(const struct host_log *l)
{
    return l->journal != NULL || (l->etcd != NULL && etcd_log_free(l->etcd));
}

enum fly_status host_log_append(struct host_log *l, const uint8_t *data, size_t size,
                                struct fly_error *error)
{
    if (l->journal != NULL) {
        return journal_append(l->journal, data, size, error);
    }
    etcd_log_append(l->etcd, data, size);
    return FLY_OK;
}

void host_log_close(const struct host_log *l, void (*closed)(void *user), void *user)
{
    if (l->journal != NULL) {
        journal_close(l->journal, closed, user);
    } else {
        etcd_log_close(l->etcd, closed, user);
    }
}

bool host_log_stuck(const struct host_log *l)
{
    return l->journal != NULL && journal_stuck(l->journal);
}

void host_log_stats(const struct host_log *l, struct journal_stats *out)
{
    *out = (struct journal_stats){.term = 0};
    if (l->journal != NULL) {
        journal_stats(l->journal, out);
    } else if (l->etcd != NULL) {
        etcd_log_stats(l->etcd, out);
    }
}
