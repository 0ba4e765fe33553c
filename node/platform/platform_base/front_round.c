/*
 * front_round - one question for all hosts: the agent here and other nodes are asked at once, and
 * their answers become one message.
 */
#include <stdlib.h>
#include <string.h>

#include "node/ledger/ledger_sync.h"
#include "node/platform/platform_base/front_round.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/slice/publish.h"
#include "proto/base/check.h"
#include "proto/wire/validate.h"

enum {
    HOST_MS = 10000,
    ANSWER_MAX = 1 << 20,  /* unpacked, of one page of a host */
    ANSWERS_MAX = 2 << 20, /* packed, of all: hosts that no longer fit count as unreachable */
};

struct round {
    struct front *front;
    const struct round_kind *kind;
    round_done *done;
    void *user;
    uint64_t ticket; /* of the user's call */
    struct fanout fan;
    uint64_t total;
    uint8_t *packed; /* their answers; one behind the other they are one message */
    size_t size;
    struct agent_upload about; /* for the agent's further pages; owns its bytes */
};

/* What the agent here told; NULL: it is no such answer. The caller frees *memory. */
static ProtobufCMessage *read_told(const struct front *f, const struct round_kind *kind,
                                   const struct agent_told *told, void **memory)
{
    static const struct host_facts nowhere;
    static struct host_facts facts; /* the loop's thread only */
    struct fly_error error;
    size_t size = 0;

    *memory = NULL;
    if (told->error.status != FLY_OK ||
        validate_message(kind->reply, told->bytes, ANSWER_MAX, &size, &error) != FLY_OK) {
        return NULL;
    }
    *memory = malloc(size);
    FLY_CHECK(*memory != NULL);
    struct fly_arena arena = fly_arena_over(*memory, size);
    ProtobufCMessage *reply = validate_unpack(kind->reply, told->bytes, &arena);
    if (!hosts_own(f->config.hosts, &facts)) {
        facts = nowhere;
    }
    kind->complete(f, facts.machine, reply);
    return reply;
}

static void append(struct round *r, const ProtobufCMessage *answer)
{
    size_t size = protobuf_c_message_get_packed_size(answer);

    r->packed = realloc(r->packed, r->size + size + 1);
    FLY_CHECK(r->packed != NULL);
    r->size += protobuf_c_message_pack(answer, r->packed + r->size);
}

/* One host's; NULL: `node` did not answer. */
static void add(struct round *r, ProtobufCMessage *answer, const char *node)
{
    Fly__V1__ImagesReply silent = FLY__V1__IMAGES_REPLY__INIT; /* as any kind says it */
    char *name = (char *)(uintptr_t)node;

    if (answer == NULL || r->size >= ANSWERS_MAX) {
        silent.unreachable = &name;
        silent.n_unreachable = 1;
        answer = &silent.base;
    } else if (r->kind->total != NULL) {
        r->total += *r->kind->total(answer);
    }
    append(r, answer);
}

static void on_all_replies(struct fanout *fan)
{
    struct round *r = FLY_CONTAINER(fan, struct round, fan);
    struct rpc_call *call = front_slot_give(&r->front->served, r->ticket);
    ProtobufCMessage *all = protobuf_c_message_unpack(r->kind->reply, NULL, r->size, r->packed);
    FLY_CHECK(all != NULL);
    if (r->kind->total != NULL) {
        *r->kind->total(all) = r->total;
    }
    r->done(r->front, call, all, r->user);
    protobuf_c_message_free_unpacked(all, NULL);
    free(r->packed);
    free((void *)(uintptr_t)r->about.bytes.data);
    free(r);
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct round *r = user;
    void *memory = NULL;

    (void)ticket;
    add(r, read_told(r->front, r->kind, told, &memory), r->front->config.node_name);
    free(memory);
    if (r->kind->paged && told->error.status == FLY_OK && told->comes) {
        r->about.offset = told->have;
        if (fetch_ask(r->front->config.platform->fetch, r->kind->question, &r->about, on_told, r,
                      0)) {
            return;
        }
        add(r, NULL, r->front->config.node_name);
    }
    fanout_release(&r->fan);
}

static void on_reply(struct fanout *fan, uint64_t context, const struct rpc_reply *reply)
{
    struct round *r = FLY_CONTAINER(fan, struct round, fan);
    const struct gossip_member *m = directory_host(r->front->config.directory, (uint32_t)context);

    add(r, reply->status == FLY_OK ? (ProtobufCMessage *)(uintptr_t)reply->message : NULL,
        m != NULL ? m->credential.name : "a node that has left");
}

/* Whoever asks must still hear who was silent. */
static int64_t patience_of(const struct rpc_call *call)
{
    int64_t deadline_ms = rpc_call_deadline_ms(call);
    int64_t half_ms = (deadline_ms - host_now().boot_ms) / 2;

    return deadline_ms != 0 && half_ms < HOST_MS ? half_ms : HOST_MS;
}

static void ask_away(struct round *r, const struct rpc_call *call, const struct gossip_member *m,
                     const void *what)
{
    const uint32_t slice = m->credential.slice_tag;
    const struct remote_call remote = {.to = m,
                                       .method = r->kind->method,
                                       .request = r->kind->request(slice, what),
                                       .parent = call,
                                       .timeout_ms = patience_of(call),
                                       .as_user = true};

    if (m->state != GOSSIP_ALIVE || directory_host(r->front->config.directory, slice) == NULL ||
        !fanout_send(&r->fan, &remote, slice)) {
        add(r, NULL, m->credential.name);
    }
}

/* Asks the agent here. NULL: refused here. */
static struct round *begin(struct front *f, struct rpc_call *call, const struct round_kind *kind,
                           const struct agent_upload *about)
{
    uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return NULL;
    }
    struct round *r = calloc(1, sizeof *r);
    FLY_CHECK(r != NULL);
    *r = (struct round){.front = f,
                        .kind = kind,
                        .done = front_round_answer,
                        .ticket = ticket,
                        .fan = fanout_begin(f, on_reply, on_all_replies)};
    if (kind->paged) {
        uint8_t *question = malloc(about->bytes.size + 1);
        FLY_CHECK(question != NULL);
        memcpy(question, about->bytes.data, about->bytes.size);
        r->about.bytes = (struct fly_bytes){question, about->bytes.size};
    }
    if (f->config.platform->fetch != NULL) {
        if (fetch_ask(f->config.platform->fetch, kind->question, about, on_told, r, 0)) {
            fanout_hold(&r->fan);
        } else {
            add(r, NULL, f->config.node_name);
        }
    }
    return r;
}

/* A removal empties the slice that records text keys, and leaves it to another peer. */
static bool may_have_data(const struct front *f, uint32_t slice)
{
    const struct catalog *catalog = f->config.catalog;
    struct catalog_slice_state state;
    struct catalog_slice_sums sums;
    const bool is_emptied = catalog_slice_read(catalog, slice, &state) &&
                            state.stale_ms < CATALOG_SILENT_MS &&
                            !catalog_slice_unheard(catalog, slice) &&
                            catalog_slice_sums(catalog, slice, &sums) && sums.machines == 0;

    return !is_emptied && !streams_find(f->config.streams, slice)->retired &&
           !publish_never_hosted(front_ledger(f), slice);
}

/* A round asks no host that was shut down, or that gossip has not listed since this node started.
 * A node that is starting does not say yet whether it is a host. */
uint32_t front_round_unasked(const struct front *f, uint32_t slices[static STREAMS_MAX])
{
    const uint32_t total = front_slices_from(f, 0, slices);
    uint32_t count = 0;

    for (uint32_t i = 0; i < total; i++) {
        const struct gossip_member *m = directory_host(f->config.directory, slices[i]);
        if (slices[i] != f->config.tag &&
            (m == NULL || (m->meta.runs ? m->state == GOSSIP_LEFT
                                        : m->state == GOSSIP_ALIVE && !m->meta.serving)) &&
            may_have_data(f, slices[i])) {
            slices[count++] = slices[i];
        }
    }
    return count;
}

static void add_unasked(struct round *r)
{
    Fly__V1__ImagesReply unasked = FLY__V1__IMAGES_REPLY__INIT; /* as any kind says it */
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_round_unasked(r->front, slices);
    struct absent_peers absent;

    absent.count = 0;
    for (uint32_t i = 0; i < count; i++) {
        absent_peers_add(&absent, r->front, slices[i]);
    }
    unasked.absent = absent.pointers;
    unasked.n_absent = absent.count;
    append(r, &unasked.base);
}

bool front_round(struct front *f, struct rpc_call *call, const struct round_kind *kind,
                 const void *what, const struct agent_upload *about, round_done *done, void *user)
{
    const struct directory *d = f->config.directory;
    struct round *r = begin(f, call, kind, about);

    if (r == NULL) {
        return false;
    }
    r->done = done;
    r->user = user;
    if (protobuf_c_message_descriptor_get_field_by_name(kind->reply, "absent") != NULL) {
        add_unasked(r);
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && m->meta.runs && !front_host_is_gone(f, m)) {
            ask_away(r, call, m, what);
        }
    }
    fanout_release(&r->fan);
    return true;
}

void front_round_here(struct front *f, struct rpc_call *call, const struct round_kind *kind,
                      const struct agent_upload *about)
{
    struct round *r = begin(f, call, kind, about);

    if (r != NULL) {
        fanout_release(&r->fan);
    }
}

void front_round_answer(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                        void *user)
{
    (void)f;
    (void)user;
    if (call != NULL) {
        rpc_call_reply(call, all);
    }
}

void front_ask_agent(struct front *f, struct rpc_call *call, enum agent_question question,
                     const struct agent_upload *about, fetch_done *done, void *user)
{
    uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
    } else if (f->config.platform->fetch == NULL ||
               !fetch_ask(f->config.platform->fetch, question, about, done, user, ticket)) {
        rpc_call_fail(front_slot_give(&f->served, ticket), FLY_UNAVAILABLE,
                      "this node cannot run programs at the moment", (struct fly_bytes){.size = 0});
    }
}
