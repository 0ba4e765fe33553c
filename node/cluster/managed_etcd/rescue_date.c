/*
 * rescue_date - when the rescued copy last changed: the time in the newest log entry of any slice.
 *
 * The dates of etcd's files do not tell, because every start renews them. The restored store keeps
 * the copy's revisions, so it is read as it was before the new leaders wrote.
 */
#include <stdlib.h>
#include <string.h>

#include "kv.pb-c.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/etcd/txn.h"
#include "node/slice/core/base/entry.h"
#include "proto/base/check.h"

enum {
    TRIES_MAX = 3,
    SORT_DESCENDING = 2,
    HEAD_AT = REPLICA_HEAD_BYTES + 2, /* behind the magic and version of either kind of batch */
};

/* False: the reply is damaged. */
static bool take_newest_entry(struct rescue_date *date, struct fly_bytes reply)
{
    Etcdserverpb__RangeResponse *range =
        etcdserverpb__range_response__unpack(NULL, reply.size, reply.data);
    bool is_good = range != NULL;

    if (is_good && range->n_kvs > 0) {
        struct fly_reader r = fly_reader_over(range->kvs[0]->value.data, range->kvs[0]->value.len);
        struct batch_head head = {.wall_ms = 0};
        is_good = fly_get_bytes(&r, HEAD_AT) != NULL &&
                  batch_head_get(&r, UINT16_MAX, &head, NULL) == FLY_OK;
        date->ms = head.wall_ms > date->ms ? head.wall_ms : date->ms;
    }
    etcdserverpb__range_response__free_unpacked(range, NULL);
    return is_good;
}

static void on_entry(void *user, enum fly_status status, const char *text, struct fly_bytes reply)
{
    struct rescue_date *date = &((struct rescue *)user)->date;

    (void)text;
    date->is_asking = false;
    if (status == FLY_OK && take_newest_entry(date, reply)) {
        date->next++;
    } else {
        date->failures++;
    }
}

static void ask_newest_entry(struct seating *s, uint32_t slice)
{
    struct rescue *r = &s->rescue;
    Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
    char first[TXN_PREFIX_SIZE];
    char end[TXN_PREFIX_SIZE];

    txn_entry_range(s->config.cluster, slice, first, end);
    range.key = (ProtobufCBinaryData){strlen(first), (uint8_t *)first};
    range.range_end = (ProtobufCBinaryData){strlen(end), (uint8_t *)end};
    range.limit = 1;
    range.sort_order = SORT_DESCENDING;
    range.revision = (int64_t)r->canvass.copies[r->chosen].revision - 1;
    uint8_t *data = malloc(protobuf_c_message_get_packed_size(&range.base));
    FLY_CHECK(data != NULL);
    r->date.is_asking = true;
    etcd_call(s->etcd, "/etcdserverpb.KV/Range",
              (struct fly_bytes){data, protobuf_c_message_pack(&range.base, data)}, on_entry, r);
}

bool rescue_find_date(struct seating *s)
{
    struct rescue *r = &s->rescue;
    struct rescue_date *date = &r->date;

    /* To etcd, the revision 0 means the present. */
    if (r->is_empty || r->canvass.copies[r->chosen].revision <= 1 || date->failures >= TRIES_MAX) {
        return true;
    }
    if (date->next == r->canvass.count) {
        date->is_known = date->ms != 0;
        return true;
    }
    if (r->store_answers && !date->is_asking) {
        ask_newest_entry(s, r->canvass.peers[date->next].slice);
    }
    return false;
}
