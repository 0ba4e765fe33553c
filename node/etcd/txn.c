#include "node/etcd/txn.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "kv.pb-c.h"
#include "proto/base/check.h"

enum { KEY_SIZE = TXN_PREFIX_SIZE + 32, VALUE_SIZE = 128, COMPARES = 2, OPS = 3 };

#define SNAPSHOT_MAX (UINT64_C(8) << 30) /* more than a slice's memory */

typedef Etcdserverpb__RequestOp request_op;

void txn_prefix(const char *cluster, uint32_t slice, char out[static TXN_PREFIX_SIZE])
{
    (void)snprintf(out, TXN_PREFIX_SIZE, "flylight/1/%s/%06x/", cluster, slice);
}

void txn_entry_range(const char *cluster, uint32_t slice, char first[static TXN_PREFIX_SIZE],
                     char end[static TXN_PREFIX_SIZE])
{
    char prefix[TXN_PREFIX_SIZE];

    txn_prefix(cluster, slice, prefix);
    (void)snprintf(first, TXN_PREFIX_SIZE, "%.90se/", prefix);
    (void)snprintf(end, TXN_PREFIX_SIZE, "%.90se0", prefix);
}

/* --- values that people can read --- */

static void lead_text(const struct replica_lead *lead, char out[static VALUE_SIZE])
{
    (void)snprintf(out, VALUE_SIZE, "%" PRIu64 " %016" PRIx64, lead->term, lead->boot);
}

static void hex(const uint8_t *data, char out[static 2 * REPLICA_SUM_BYTES + 1])
{
    for (size_t i = 0; i < REPLICA_SUM_BYTES; i++) {
        (void)snprintf(out + 2 * i, 3, "%02x", data[i]);
    }
}

static bool unhex(const char *text, uint8_t *out)
{
    for (size_t i = 0; i < REPLICA_SUM_BYTES; i++) {
        unsigned value = 0;
        if (sscanf(text + 2 * i, "%2x", &value) != 1) {
            return false;
        }
        out[i] = (uint8_t)value;
    }
    return true;
}

static void floor_text(const struct replica_floor *floor, char out[static VALUE_SIZE])
{
    char sum[2 * REPLICA_SUM_BYTES + 1];
    char digest[2 * REPLICA_SUM_BYTES + 1];

    hex(floor->sum, sum);
    hex(floor->digest, digest);
    (void)snprintf(out, VALUE_SIZE, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s %s", floor->index,
                   floor->first, floor->size, sum, digest);
}

static bool read_lead(const char *text, struct replica_lead *out)
{
    return sscanf(text, "%" SCNu64 " %" SCNx64, &out->term, &out->boot) == 2 && out->term > 0;
}

static bool read_floor(const char *text, struct replica_floor *out)
{
    char sum[2 * REPLICA_SUM_BYTES + 1];
    char digest[2 * REPLICA_SUM_BYTES + 1];

    return sscanf(text, "%" SCNu64 " %" SCNu64 " %" SCNu64 " %16[0-9a-f] %16[0-9a-f]", &out->index,
                  &out->first, &out->size, sum, digest) == 5 &&
           out->index > 0 && out->size <= SNAPSHOT_MAX && unhex(sum, out->sum) &&
           unhex(digest, out->digest);
}

/* --- requests --- */

/* A transaction while it is put together. */
struct txn {
    const char *prefix;
    Etcdserverpb__TxnRequest pb;
    Etcdserverpb__Compare compare[COMPARES];
    Etcdserverpb__Compare *compares[COMPARES];
    request_op success[OPS];
    request_op *successes[OPS];
    request_op failure[OPS];
    request_op *failures[OPS];
    Etcdserverpb__RangeRequest ranges[2 * OPS];
    Etcdserverpb__PutRequest put;
    Etcdserverpb__DeleteRangeRequest deletes[OPS];
    size_t range_count;
    size_t delete_count;
    char texts[4 * OPS][KEY_SIZE];
    size_t text_count;
};

static ProtobufCBinaryData text_data(const char *text)
{
    return (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)(uintptr_t)text};
}

/* "e/", index and page, as far as the key has them. */
__attribute__((format(printf, 2, 3))) static ProtobufCBinaryData key(struct txn *t,
                                                                     const char *format, ...)
{
    char *out = t->texts[t->text_count++];
    int size = snprintf(out, KEY_SIZE, "%s", t->prefix);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(out + size, KEY_SIZE - (size_t)size, format, arguments);
    va_end(arguments);
    return text_data(out);
}

/* The key has this value; "": there is no such key. */
static void compare(struct txn *t, const char *name, const char *value)
{
    Etcdserverpb__Compare *c = &t->compare[t->pb.n_compare++];

    *c = (Etcdserverpb__Compare)ETCDSERVERPB__COMPARE__INIT;
    c->key = key(t, "%s", name);
    if (value[0] == '\0') {
        c->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION;
        c->target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION;
    } else {
        c->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE;
        c->target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VALUE;
        c->value = text_data(value);
    }
}

static void add_range(struct txn *t, request_op *op, ProtobufCBinaryData from, const char *to)
{
    Etcdserverpb__RangeRequest *r = &t->ranges[t->range_count++];

    *r = (Etcdserverpb__RangeRequest)ETCDSERVERPB__RANGE_REQUEST__INIT;
    *op = (request_op)ETCDSERVERPB__REQUEST_OP__INIT;
    r->key = from;
    r->limit = REPLICA_READ_MAX;
    if (to != NULL) {
        r->range_end = key(t, "%s", to);
    }
    op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
    op->request_range = r;
}

static void put(struct txn *t, ProtobufCBinaryData name, ProtobufCBinaryData value)
{
    request_op *op = &t->success[t->pb.n_success++];

    *op = (request_op)ETCDSERVERPB__REQUEST_OP__INIT;
    t->put = (Etcdserverpb__PutRequest)ETCDSERVERPB__PUT_REQUEST__INIT;
    t->put.key = name;
    t->put.value = value;
    op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
    op->request_put = &t->put;
}

static void delete (struct txn *t, request_op *op, ProtobufCBinaryData from, ProtobufCBinaryData to)
{
    Etcdserverpb__DeleteRangeRequest *d = &t->deletes[t->delete_count++];

    *op = (request_op)ETCDSERVERPB__REQUEST_OP__INIT;
    *d = (Etcdserverpb__DeleteRangeRequest)ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
    d->key = from;
    d->range_end = to;
    op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
    op->request_delete_range = d;
}

/* Any server answers from what it has, unless it is to be fresh. */
static void read_log(struct txn *t, const struct replica_ask *ask)
{
    add_range(t, &t->success[t->pb.n_success++], key(t, "lead"), NULL);
    add_range(t, &t->success[t->pb.n_success++], key(t, "floor"), NULL);
    add_range(t, &t->success[t->pb.n_success++], key(t, "e/%016" PRIx64, ask->index), "e0");
    for (size_t i = 0; i < t->range_count; i++) {
        t->ranges[i].serializable = !ask->fresh;
    }
}

/* Only if the mark leads; else who does is told. The deletion of a key that never is makes the
 * transaction one that writes: etcd answers those that only read from what a server has by itself.
 */
static void guard(struct txn *t, const struct replica_ask *ask, char lead[static VALUE_SIZE])
{
    lead[0] = '\0';
    if (ask->lead.term > 0) {
        lead_text(&ask->lead, lead);
    }
    compare(t, "lead", lead);
    add_range(t, &t->failure[t->pb.n_failure++], key(t, "lead"), NULL);
    add_range(t, &t->failure[t->pb.n_failure++], key(t, "floor"), NULL);
    delete (t, &t->failure[t->pb.n_failure++], key(t, "never"), (ProtobufCBinaryData){.len = 0});
}

static void change(struct txn *t, const struct replica_ask *ask, char value[static VALUE_SIZE],
                   char was[static VALUE_SIZE])
{
    const ProtobufCBinaryData data = {ask->data.size, (uint8_t *)(uintptr_t)ask->data.data};

    if (ask->kind == REPLICA_TAKE) {
        lead_text(&ask->next, value);
        put(t, key(t, "lead"), text_data(value));
    } else if (ask->kind == REPLICA_APPEND) {
        put(t, key(t, "e/%016" PRIx64, ask->index), data);
    } else if (ask->kind == REPLICA_PAGE) {
        put(t, key(t, "s/%016" PRIx64 "/%08x", ask->index, ask->page), data);
    } else if (ask->kind == REPLICA_FLOOR) {
        floor_text(&ask->floor, value);
        was[0] = '\0';
        if (ask->was.index > 0) {
            floor_text(&ask->was, was);
        }
        compare(t, "floor", was);
        put(t, key(t, "floor"), text_data(value));
    } else if (ask->kind == REPLICA_TRIM) {
        delete (t, &t->success[t->pb.n_success++], key(t, "e/"),
                key(t, "e/%016" PRIx64, ask->index));
        delete (t, &t->success[t->pb.n_success++], key(t, "s/"),
                key(t, "s/%016" PRIx64, ask->floor.index));
    }
}

struct fly_bytes txn_pack(const char *prefix, const struct replica_ask *ask)
{
    struct txn t = {.prefix = prefix, .pb = ETCDSERVERPB__TXN_REQUEST__INIT};
    char lead[VALUE_SIZE];
    char value[VALUE_SIZE];
    char was[VALUE_SIZE];

    if (ask->kind == REPLICA_READ) {
        read_log(&t, ask);
    } else if (ask->kind == REPLICA_PAGE_READ) {
        add_range(&t, &t.success[t.pb.n_success++],
                  key(&t, "s/%016" PRIx64 "/%08x", ask->index, ask->page), NULL);
    } else {
        guard(&t, ask, lead);
        change(&t, ask, value, was);
    }
    for (size_t i = 0; i < OPS; i++) {
        t.successes[i] = &t.success[i];
        t.failures[i] = &t.failure[i];
    }
    for (size_t i = 0; i < COMPARES; i++) {
        t.compares[i] = &t.compare[i];
    }
    t.pb.compare = t.compares;
    t.pb.success = t.successes;
    t.pb.failure = t.failures;
    const size_t size = etcdserverpb__txn_request__get_packed_size(&t.pb);
    uint8_t *data = malloc(size);
    FLY_CHECK(data != NULL);
    (void)etcdserverpb__txn_request__pack(&t.pb, data);
    return (struct fly_bytes){data, size};
}

/* --- answers --- */

void txn_answer_fini(struct txn_answer *answer)
{
    etcdserverpb__txn_response__free_unpacked(answer->message, NULL);
}

static const Etcdserverpb__RangeResponse *range_at(const Etcdserverpb__TxnResponse *m, size_t i)
{
    return i < m->n_responses && m->responses[i]->response_case ==
                                     ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE
               ? m->responses[i]->response_range
               : NULL;
}

/* The value as text; "": there is no such key. False: it is too long to be one of ours. */
static bool value_text(const Etcdserverpb__RangeResponse *r, char out[static VALUE_SIZE])
{
    out[0] = '\0';
    if (r == NULL || r->n_kvs == 0) {
        return r != NULL;
    }
    const ProtobufCBinaryData *v = &r->kvs[0]->value;
    if (v->len == 0 || v->len >= VALUE_SIZE) {
        return false;
    }
    memcpy(out, v->data, v->len);
    out[v->len] = '\0';
    return true;
}

static bool read_entries(const Etcdserverpb__RangeResponse *r, struct txn_answer *out)
{
    for (size_t i = 0; r != NULL && i < r->n_kvs && i < REPLICA_READ_MAX; i++) {
        const Etcdserverpb__KeyValue *kv = r->kvs[i];
        char index[17] = "";
        char *end = NULL;
        if (kv->key.len < 16) {
            return false;
        }
        memcpy(index, kv->key.data + kv->key.len - 16, 16);
        struct replica_entry *e = &out->entries[out->answer.entry_count++];
        e->index = strtoull(index, &end, 16);
        e->data = (struct fly_bytes){kv->value.data, kv->value.len};
        if (*end != '\0') {
            return false;
        }
    }
    return r != NULL;
}

enum fly_status txn_read(enum replica_ask_kind kind, uint64_t id, struct fly_bytes reply,
                         struct txn_answer *out, struct fly_error *error)
{
    Etcdserverpb__TxnResponse *m = etcdserverpb__txn_response__unpack(NULL, reply.size, reply.data);
    struct replica_answer *a = &out->answer;
    char lead[VALUE_SIZE];
    char floor[VALUE_SIZE];
    bool good = m != NULL;

    out->message = m;
    *a = (struct replica_answer){.id = id, .entries = out->entries};
    if (good && kind == REPLICA_PAGE_READ) {
        const Etcdserverpb__RangeResponse *r = range_at(m, 0);
        good = r != NULL;
        if (good && r->n_kvs > 0) {
            a->page = (struct fly_bytes){r->kvs[0]->value.data, r->kvs[0]->value.len};
        }
    } else if (good && (kind == REPLICA_READ || !m->succeeded)) {
        good = value_text(range_at(m, 0), lead) && value_text(range_at(m, 1), floor) &&
               (lead[0] == '\0' || read_lead(lead, &a->lead)) &&
               (floor[0] == '\0' || read_floor(floor, &a->floor)) &&
               (kind != REPLICA_READ || read_entries(range_at(m, 2), out));
    } else if (good) {
        a->done = true;
    }
    return good ? FLY_OK
                : fly_error_set(error, FLY_DATA_LOSS,
                                "etcd holds unexpected data under the keys of this slice's log");
}
