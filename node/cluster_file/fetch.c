#include "node/cluster_file/fetch.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/machines_file_nodes.rpc.h"
#include "node/cluster_file/votes.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    CALL_MS = 5000, /* for each page that is in flight */
    RETRY_MS = 200,
    PAGE_BYTES = 256 << 10,
    AHEAD_BYTES_MAX = 2 << 20, /* half of what the source can queue for one connection */
};

struct page_call {
    struct file_replica *replica;
    uint64_t attempt;
    uint64_t offset;
    size_t received; /* when the call was sent */
    int64_t sent_ms;
};

static void drop_calls(struct file_fetch *fetch)
{
    fetch->attempt++;
    fetch->calls = 0;
    fetch->window = window_make(PAGE_BYTES);
}

static void drop_pages(struct file_fetch *fetch)
{
    drop_calls(fetch);
    free(fetch->received.data);
    fetch->received = (ProtobufCBinaryData){0, NULL};
}

static bool take_page(struct file_replica *r, const Fly__V1__FetchFileReply *m)
{
    ProtobufCBinaryData *all = &r->fetch.received;

    if (m->page.len == 0 || all->len + m->page.len > INVENTORY_FILE_SIZE_MAX) {
        return false;
    }
    uint8_t *grown = realloc(all->data, all->len + m->page.len);
    FLY_CHECK(grown != NULL);
    memcpy(grown + all->len, m->page.data, m->page.len);
    *all = (ProtobufCBinaryData){all->len + m->page.len, grown};
    if (m->more) {
        return true;
    }
    struct file_content *content = file_content_unpack(*all);
    drop_pages(&r->fetch);
    if (content != NULL) {
        file_copy_add(&r->copy, content);
    }
    return file_content_find(r->copy.contents, &r->fetch.digest) != NULL;
}

static void retry(struct file_replica *r)
{
    drop_pages(&r->fetch);
    r->fetch.due_ms = fly_clock_boot_ms() + RETRY_MS;
    r->fetch.failed = true;
}

static void take_reply(const struct page_call *call, const struct rpc_reply *reply)
{
    struct file_replica *r = call->replica;
    struct file_fetch *fetch = &r->fetch;
    const Fly__V1__FetchFileReply *m = (const Fly__V1__FetchFileReply *)reply->message;
    const bool was_ahead = call->offset != call->received;

    fetch->calls--;
    if (call->offset != fetch->received.len || (was_ahead && reply->status != FLY_OK)) {
        drop_calls(fetch); /* the pages so far are good, and one call alone continues */
        return;
    }
    if (reply->status == FLY_OK) {
        window_sample(&fetch->window, call->offset + m->page.len - call->received,
                      fly_clock_boot_ms() - call->sent_ms);
    }
    if (reply->status != FLY_OK || !take_page(r, m)) {
        retry(r);
    }
}

static void on_fetched(void *user, uint64_t unused, struct rpc_reply *reply)
{
    struct page_call *call = user;

    (void)unused;
    if (call->attempt == call->replica->fetch.attempt) {
        take_reply(call, reply);
        file_replica_wake(call->replica);
    }
    free(call);
    rpc_reply_fini(reply);
}

/* The size is not known, so the last calls may ask beyond the end. Their replies are ignored. */
static bool ask_for_page(struct file_replica *r, int64_t now_ms)
{
    struct file_fetch *fetch = &r->fetch;
    Fly__V1__FetchFileRequest q = FLY__V1__FETCH_FILE_REQUEST__INIT;
    const struct remote_call remote = {.to =
                                           directory_member(r->f->config.directory, &fetch->source),
                                       .method = &rpc_machines_file_nodes_fetch,
                                       .request = &q.base,
                                       .timeout_ms = (int64_t)(fetch->calls + 1) * CALL_MS};
    struct page_call *call = malloc(sizeof *call);

    FLY_CHECK(call != NULL);
    q.digest = (ProtobufCBinaryData){FILE_DIGEST_SIZE, fetch->digest.bytes};
    q.offset = fetch->received.len + (uint64_t)fetch->calls * PAGE_BYTES;
    *call = (struct page_call){.replica = r,
                               .attempt = fetch->attempt,
                               .offset = q.offset,
                               .received = fetch->received.len,
                               .sent_ms = now_ms};
    if (!front_send(r->f, &remote, on_fetched, call, 0)) {
        free(call);
        return false;
    }
    fetch->calls++;
    return true;
}

int64_t file_fetch_turn(struct file_replica *r, int64_t now_ms)
{
    const struct agreement *a = &r->agreement;
    struct file_fetch *fetch = &r->fetch;

    if (a->source == 0 || file_content_find(r->copy.contents, &a->wanted) != NULL) {
        return INT64_MAX;
    }
    if (now_ms < fetch->due_ms) {
        return fetch->due_ms;
    }
    const struct node_id *source = &a->peers[a->source]->id;
    const bool same_rows = file_digest_equal(&fetch->digest, &a->wanted);
    if (!same_rows || !node_id_equal(&fetch->source, source)) {
        if (fetch->calls > 0) {
            return INT64_MAX; /* their replies wake the replica */
        }
        (same_rows ? drop_calls : drop_pages)(fetch);
        fetch->digest = a->wanted;
        fetch->source = *source;
    }
    while (window_has_room(&fetch->window, (uint64_t)fetch->calls * PAGE_BYTES, AHEAD_BYTES_MAX) &&
           ask_for_page(r, now_ms)) {
    }
    if (fetch->calls > 0) {
        return INT64_MAX;
    }
    retry(r);
    return fetch->due_ms;
}

void file_fetch_serve(const struct file_replica *r, const struct front_request *in)
{
    const Fly__V1__FetchFileRequest *q = in->message;
    Fly__V1__FetchFileReply reply = FLY__V1__FETCH_FILE_REPLY__INIT;
    struct file_digest digest;
    const struct file_content *content =
        file_digest_read(q->digest, &digest) ? file_content_find(r->copy.contents, &digest) : NULL;

    if (content == NULL || q->offset >= content->packed.len) {
        front_turn_away(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false, NULL,
                        "this peer does not have these rows");
        return;
    }
    const size_t left = content->packed.len - q->offset;
    reply.more = left > PAGE_BYTES;
    reply.page =
        (ProtobufCBinaryData){reply.more ? PAGE_BYTES : left, content->packed.data + q->offset};
    rpc_call_reply(in->call, &reply.base);
}
