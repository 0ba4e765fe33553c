#include "node/platform/apps/records/store.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv.pb-c.h"
#include "node/etcd/etcd.h"
#include "node/platform/apps/core/leases.h"
#include "node/platform/apps/records/shared_state.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { KEY_SIZE = 256, PAGE_KEYS = 12, POLL_MS = 10000, LATE_MS = 1000 };

static struct etcd *etcd_of(const struct reconciler *r)
{
    return r->f->config.etcd != NULL ? *r->f->config.etcd : NULL;
}

bool store_is_used(const struct reconciler *r)
{
    return etcd_of(r) != NULL && r->f->host != NULL && host_shares(r->f->host);
}

static bool has_seats(const struct directory *d)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (d->members[i].meta.seat != 0) {
            return true;
        }
    }
    return false;
}

bool store_guards(const struct reconciler *r, const Fly__V1__App *app)
{
    return store_is_used(r) ||
           (etcd_of(r) != NULL && leases_on_volumes(app) && has_seats(r->f->config.directory));
}

static enum entry_store cluster_outlook(const struct reconciler *r)
{
    const struct front *f = r->f;
    bool forgotten = false;

    if (f->config.seen != NULL) {
        (void)seen_find(f->config.seen, f->config.root_tag, NULL, NULL, &forgotten);
    }
    const struct gossip_member *root =
        forgotten && has_seats(f->config.directory)
            ? directory_acting_chair(f->config.directory)
            : directory_leader(f->config.directory, f->config.root_tag);
    if (root == NULL || !directory_serves(root)) {
        return ENTRY_STORE_UNDECIDED;
    }
    if (root->meta.suspends) {
        return ENTRY_STORE_ENDS;
    }
    /* The leader's slice may be about to leave the managed etcd. An external etcd has no seats. */
    const bool stays = root->meta.logs_together || !has_seats(f->config.directory);
    return root->meta.shares && stays ? ENTRY_STORE_LASTS : ENTRY_STORE_UNDECIDED;
}

enum entry_store store_outlook(const struct reconciler *r, const Fly__V1__App *app)
{
    return store_guards(r, app) ? cluster_outlook(r) : ENTRY_STORE_ABSENT;
}

unsigned store_outlook_key(const struct reconciler *r)
{
    return 2 * (unsigned)cluster_outlook(r) + store_is_used(r);
}

bool store_is_silent(const struct reconciler *r)
{
    const struct front *f = r->f;

    return store_is_used(r) && host_owner(f->host) == NULL &&
           !directory_led_by_another(f->config.directory, f->config.tag);
}

static ProtobufCBinaryData key_of(const struct reconciler *r, const char *rest,
                                  char out[static KEY_SIZE])
{
    const int size =
        snprintf(out, KEY_SIZE, "flylight/1/%s/apps%s", r->f->config.identity->record.id, rest);

    return (ProtobufCBinaryData){(size_t)size, (uint8_t *)out};
}

static void send_txn(struct reconciler *r, const Etcdserverpb__TxnRequest *txn,
                     void (*answered)(void *user, uint64_t id, struct fly_bytes reply), void *user)
{
    uint8_t *packed = malloc(etcdserverpb__txn_request__get_packed_size(txn) + 1);

    FLY_CHECK(packed != NULL);
    etcd_txn(etcd_of(r), (struct fly_bytes){packed, etcdserverpb__txn_request__pack(txn, packed)},
             1, answered, user);
}

/* The range of a response, after its records were merged; NULL: it has none. */
static const Etcdserverpb__RangeResponse *take_range(struct reconciler *r,
                                                     const Etcdserverpb__TxnResponse *txn)
{
    const Etcdserverpb__RangeResponse *range =
        txn != NULL && txn->n_responses > 0 &&
                txn->responses[0]->response_case ==
                    ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE
            ? txn->responses[0]->response_range
            : NULL;

    for (size_t i = 0; range != NULL && i < range->n_kvs; i++) {
        const Etcdserverpb__KeyValue *kv = range->kvs[i];
        struct app_entry *entry =
            table_merge(&r->table, (struct fly_bytes){kv->value.data, kv->value.len});
        if (entry != NULL) {
            entry->etcd_revision = kv->mod_revision;
        }
    }
    return range;
}

/* --- compare and swap --- */

static void on_swapped(void *user, uint64_t id, struct fly_bytes reply)
{
    struct store_swap *swap = user;
    struct reconciler *r = swap->r;
    Etcdserverpb__TxnResponse *txn =
        etcdserverpb__txn_response__unpack(NULL, reply.size, reply.data);
    const bool swapped = txn != NULL && txn->succeeded;

    (void)id;
    if (swapped) {
        struct app_entry *entry = table_merge(&r->table, swap->record);
        if (entry != NULL && txn->header != NULL) {
            entry->etcd_revision = txn->header->revision;
        }
    } else {
        (void)take_range(r, txn);
    }
    message_free(txn);
    swap->done(swap, swapped);
}

void store_swap(struct store_swap *swap, const char *name, const char *owner)
{
    struct app_entry *entry = table_find(&swap->r->table, name, owner);
    Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;
    Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
    Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RequestOp ops[2] = {ETCDSERVERPB__REQUEST_OP__INIT,
                                      ETCDSERVERPB__REQUEST_OP__INIT};
    Etcdserverpb__RequestOp *op_pointers[2] = {&ops[0], &ops[1]};
    Etcdserverpb__Compare *compares[1] = {&compare};
    char rest[2 * FLY_NAME_SIZE + 2];
    char key[KEY_SIZE];

    (void)snprintf(rest, sizeof rest, "/%s/%s", name, owner);
    compare.key = put.key = range.key = key_of(swap->r, rest, key);
    compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
    compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
    if (entry != NULL) {
        compare.mod_revision = entry->etcd_revision;
        entry->etcd_revision = 0; /* until the answer; a new etcd cluster may lack the key */
    }
    put.value = (ProtobufCBinaryData){swap->record.size, (uint8_t *)(uintptr_t)swap->record.data};
    ops[0].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
    ops[0].request_put = &put;
    ops[1].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
    ops[1].request_range = &range;
    txn.compare = compares;
    txn.success = &op_pointers[0];
    txn.failure = &op_pointers[1];
    txn.n_compare = txn.n_success = txn.n_failure = 1;
    send_txn(swap->r, &txn, on_swapped, swap);
}

void store_give_up(struct store_swap *swap)
{
    if (etcd_of(swap->r) != NULL) {
        etcd_drop(etcd_of(swap->r), swap);
    }
}

/* --- one record --- */

static void on_read(void *user, uint64_t id, struct fly_bytes reply)
{
    struct store_read *read = user;
    Etcdserverpb__TxnResponse *txn =
        etcdserverpb__txn_response__unpack(NULL, reply.size, reply.data);
    const bool ok = take_range(read->r, txn) != NULL;

    (void)id;
    message_free(txn);
    read->done(read, ok);
}

void store_read_app(struct store_read *read, const char *name, const char *owner)
{
    Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
    Etcdserverpb__RequestOp *ops[1] = {&op};
    char rest[2 * FLY_NAME_SIZE + 2];
    char key[KEY_SIZE];

    (void)snprintf(rest, sizeof rest, "/%s/%s", name, owner);
    range.key = key_of(read->r, rest, key);
    op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
    op.request_range = &range;
    txn.success = ops;
    txn.n_success = 1;
    read->press_ms = fly_clock_boot_ms() + LATE_MS;
    send_txn(read->r, &txn, on_read, read);
}

void store_press_read(struct store_read *read, int64_t now_ms)
{
    if (now_ms >= read->press_ms && etcd_of(read->r) != NULL) {
        read->press_ms = now_ms + LATE_MS;
        etcd_doubt(etcd_of(read->r), read, 1);
    }
}

void store_give_up_read(struct store_read *read)
{
    if (etcd_of(read->r) != NULL) {
        etcd_drop(etcd_of(read->r), read);
    }
}

/* --- polls --- */

static void on_page(void *user, uint64_t id, struct fly_bytes reply)
{
    struct reconciler *r = user;
    struct etcd_poll *poll = &r->poll;
    Etcdserverpb__TxnResponse *txn =
        etcdserverpb__txn_response__unpack(NULL, reply.size, reply.data);
    const Etcdserverpb__RangeResponse *range = take_range(r, txn);
    const int64_t revision = txn != NULL && txn->header != NULL ? txn->header->revision : 0;

    (void)id;
    poll->running = false;
    if (range == NULL) { /* nothing was read: the next tick asks again */
        message_free(txn);
        return;
    }
    poll->next_revision = poll->after_size == 0 ? revision : poll->next_revision;
    poll->after_size = 0;
    poll->due_ms = 0;
    const Etcdserverpb__KeyValue *last =
        range->more && range->n_kvs > 0 ? range->kvs[range->n_kvs - 1] : NULL;
    if (revision < poll->revision) { /* another etcd cluster, whose revisions count anew */
        poll->revision = 0;
    } else if (last != NULL && last->key.len < sizeof poll->after) {
        memcpy(poll->after, last->key.data, last->key.len);
        poll->after[last->key.len] = 0;
        poll->after_size = last->key.len + 1;
    } else {
        poll->revision = poll->next_revision;
        poll->round = poll->asked_round;
        poll->due_ms = fly_clock_boot_ms() + POLL_MS;
    }
    r->sync_ms = 0;
    message_free(txn);
}

void store_turn(struct reconciler *r, int64_t now_ms)
{
    struct etcd_poll *poll = &r->poll;
    Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
    Etcdserverpb__RequestOp *ops[1] = {&op};
    char first[KEY_SIZE];
    char end[KEY_SIZE];

    if (poll->running || !store_is_used(r) ||
        (poll->round >= r->round && !(r->coordinates && now_ms >= poll->due_ms))) {
        return;
    }
    if (poll->after_size == 0) {
        poll->asked_round = r->round;
        /* A round reads everything: the revisions may be those of an earlier etcd cluster. */
        poll->revision = poll->round < r->round ? 0 : poll->revision;
    }
    range.key = poll->after_size > 0 ? (ProtobufCBinaryData){poll->after_size, poll->after}
                                     : key_of(r, "/", first);
    range.range_end = key_of(r, "0", end); /* '0' follows '/' */
    range.limit = PAGE_KEYS;
    range.min_mod_revision = poll->revision > 0 ? poll->revision + 1 : 0;
    op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
    op.request_range = &range;
    txn.success = ops;
    txn.n_success = 1;
    poll->running = true;
    send_txn(r, &txn, on_page, r);
}

void store_close(struct reconciler *r)
{
    if (r->poll.running && etcd_of(r) != NULL) {
        etcd_drop(etcd_of(r), r);
    }
    r->poll.running = false;
}
