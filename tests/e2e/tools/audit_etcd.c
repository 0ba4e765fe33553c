#include "tests/e2e/tools/audit_etcd.h"

#include <stdlib.h>

#include "node/etcd/etcd.h"
#include "node/etcd/txn.h"
#include "proto/base/check.h"

struct reading {
    struct replica replica;
    struct etcd *etcd;
    uv_loop_t loop;
    char prefix[TXN_PREFIX_SIZE];
    const struct journal_visitor *visitor;
    void *user;
    uint8_t *snapshot;
    size_t size;
    struct fly_error *error;
    enum fly_status status;
};

static void on_load(void *user, uint64_t size)
{
    struct reading *r = user;

    r->snapshot = malloc(size);
    r->size = size;
    FLY_CHECK(r->snapshot != NULL);
}

static void on_page(void *user, uint64_t offset, struct fly_bytes data)
{
    memcpy(((struct reading *)user)->snapshot + offset, data.data, data.size);
}

static enum fly_status on_loaded(void *user, struct fly_error *error)
{
    struct reading *r = user;

    (void)error;
    r->status =
        r->visitor->snapshot(r->user, r->replica.floor.index, 0, r->snapshot, r->size, r->error);
    return FLY_OK;
}

static void on_apply(void *user, uint64_t index, uint64_t term, struct fly_bytes data)
{
    struct reading *r = user;

    if (r->status == FLY_OK) {
        r->status = r->visitor->entry(r->user, index, term, data.data, data.size, r->error);
    }
}

static void on_over(void *user, const struct fly_error *error)
{
    struct reading *r = user;

    *r->error = *error;
    r->status = error->status;
}

static void on_answer(void *user, uint64_t id, struct fly_bytes reply)
{
    struct reading *r = user;
    struct txn_answer answer;

    r->status = txn_read(r->replica.log.ask.kind, id, reply, &answer, r->error);
    if (r->status == FLY_OK) {
        replica_answer(&r->replica, &answer.answer, (int64_t)uv_now(&r->loop));
    }
    txn_answer_fini(&answer);
}

static void on_closed(void *user)
{
    (void)user;
}

enum fly_status audit_etcd_read(const char *servers, const char *cluster, uint32_t tag,
                                const struct journal_visitor *visitor, void *user,
                                struct fly_error *error)
{
    static const struct replica_hooks hooks = {
        .load = on_load, .page = on_page, .loaded = on_loaded, .apply = on_apply, .over = on_over};
    struct reading *r = calloc(1, sizeof *r);
    struct replica_ask ask;

    FLY_CHECK(r != NULL && uv_loop_init(&r->loop) == 0);
    r->visitor = visitor;
    r->user = user;
    r->error = error;
    const struct etcd_config config = {
        .loop = &r->loop, .servers = servers, .tls = {.ca = "", .cert = "", .key = ""}};
    FLY_CHECK(etcd_create(&r->etcd, &config, error) == FLY_OK);
    txn_prefix(cluster, tag, r->prefix);
    replica_init(&r->replica, &hooks, r, 1);
    while (r->status == FLY_OK && !r->replica.near) {
        while (replica_next(&r->replica, (int64_t)uv_now(&r->loop), &ask)) {
            if (ask.tries == 1) {
                etcd_txn(r->etcd, txn_pack(r->prefix, &ask), ask.id, on_answer, r);
            }
        }
        (void)uv_run(&r->loop, UV_RUN_ONCE);
    }
    const enum fly_status status = r->status;
    etcd_close(r->etcd, on_closed, r);
    (void)uv_run(&r->loop, UV_RUN_DEFAULT);
    FLY_CHECK(uv_loop_close(&r->loop) == 0);
    free(r->snapshot);
    free(r);
    return status;
}
