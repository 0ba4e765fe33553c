#include "node/platform/net/proxy/registry.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include <sodium.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/slice_wire.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { LIST_MS = 5000, AGAIN_MS = 500 };

/* How far a slice's VMs are known, beside streams_at(i). */
struct known {
    uint64_t resets;  /* of its stream, when they were listed */
    int64_t again_ms; /* no further try before */
    bool dropped;
};

struct registry {
    struct registry_config config;
    struct names *names;
    struct known known[STREAMS_MAX];
    bool asking;     /* a page of the slice at `at` is under way */
    uint32_t at;     /* the stream that is listed, or was looked at last */
    uint64_t resets; /* of it, when the list began */
    int64_t due_ms;  /* INT64_MAX: nothing is missing */
    bool full;       /* that was told */
    bool awaits_log;
};

struct registry *registry_create(const struct registry_config *config)
{
    struct registry *r = calloc(1, sizeof *r);
    uint64_t seed = 0;

    FLY_CHECK(r != NULL);
    r->config = *config;
    r->due_ms = INT64_MAX;
    randombytes_buf(&seed, sizeof seed);
    void *memory = mmap(NULL, names_size(), PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    FLY_CHECK(memory != MAP_FAILED);
    r->names = names_init(memory, seed);
    return r;
}

void registry_destroy(struct registry *r)
{
    if (r != NULL) {
        (void)munmap(r->names, names_size());
        free(r);
    }
}

static void check_room(struct registry *r, bool had_room)
{
    if (!had_room && !r->full) {
        fly_log_warn("names.full", F_U64("vms", NAMES_VMS_MAX),
                     F_STR("effect", "additional VMs are not reachable by name"));
    }
    r->full |= !had_room;
}

void registry_event(struct registry *r, const struct event *event)
{
    check_room(r, names_event(r->names, event));
}

void registry_put(struct registry *r, const struct vm *vm)
{
    check_room(r, names_put(r->names, vm));
}

void registry_await_log(struct registry *r, bool awaited)
{
    r->awaits_log = awaited;
}

/* --- lists --- */

void registry_list_again(struct registry *r, uint32_t slice)
{
    for (uint32_t i = 0; i < streams_count(r->config.streams); i++) {
        if (streams_at(r->config.streams, i)->tag == slice) {
            r->known[i] = (struct known){.resets = 0};
            r->due_ms = 0;
        }
    }
}

static void list_begin(struct registry *r, const struct stream *st)
{
    r->resets = st->resets;
    names_list_begin(r->names, st->tag);
}

static void list_end(struct registry *r)
{
    names_list_end(r->names);
    r->known[r->at].resets = r->resets;
}

static void list_here(struct registry *r, const struct stream *st, struct owner *owner)
{
    const struct slice_state *s = owner_state(owner);
    struct vm vm;

    list_begin(r, st);
    for (uint32_t slot = 0; slot < slice_record_slots(s); slot++) {
        if (slice_vm_runs(s, slot) && owner_vm_at(owner, slot, &vm)) {
            check_room(r, names_list_put(r->names, &vm));
        }
    }
    list_end(r);
}

static bool ask(struct registry *r, const struct stream *st, uint64_t after);

static void take_page(struct registry *r, const struct stream *st, const Fly__V1__SliceListReply *p)
{
    struct fly_error error;
    struct vm vm;

    for (size_t i = 0; i < p->n_vms; i++) {
        if (vm_read(p->vms[i], &vm, &error) == FLY_OK && vmid_tag(vm.id) == st->tag) {
            check_room(r, names_list_put(r->names, &vm));
        }
    }
}

static void on_page(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct registry *r = user;
    const struct stream *st = streams_at(r->config.streams, r->at);
    const Fly__V1__SliceListReply *page = (const Fly__V1__SliceListReply *)reply->message;

    (void)context;
    r->asking = false;
    if (reply->status == FLY_OK && !st->forgotten) {
        take_page(r, st, page);
        if (page->next == 0) {
            list_end(r);
        } else {
            r->asking = ask(r, st, page->next);
        }
    }
    rpc_reply_fini(reply);
}

static bool ask(struct registry *r, const struct stream *st, uint64_t after)
{
    Fly__V1__SliceListRequest q = FLY__V1__SLICE_LIST_REQUEST__INIT;

    q.slice = st->tag;
    q.after = after;
    q.running = true;
    return links_call(r->config.links, &st->owner, &rpc_slice_list, &q.base,
                      &(struct rpc_call_options){.timeout_ms = LIST_MS}, fly_clock_boot_ms(),
                      on_page, r, 0) == FLY_OK;
}

/* Whether its owner can be asked now. */
static bool is_heard(const struct stream *st)
{
    return st->local || (st->owner_known && st->owner_alive);
}

static bool is_missing(const struct registry *r, uint32_t i, const struct stream *st)
{
    return !st->forgotten && st->resets != r->known[i].resets;
}

/* Lists the slice at `at`, or begins to. */
static void list(struct registry *r, const struct stream *st)
{
    struct owner *owner = st->local ? r->config.owner(r->config.user, st->tag) : NULL;

    if (owner != NULL) {
        list_here(r, st, owner);
    } else if (!st->local && r->config.links != NULL) {
        list_begin(r, st);
        r->asking = ask(r, st, 0);
    }
}

static void look(struct registry *r, int64_t now_ms)
{
    const struct stream *st = streams_at(r->config.streams, r->at);
    struct known *known = &r->known[r->at];

    if (st->forgotten && !known->dropped) {
        names_drop(r->names, st->tag);
        known->dropped = true;
    }
    if (!is_missing(r, r->at, st) || !is_heard(st)) {
        return;
    }
    if (now_ms >= known->again_ms) {
        known->again_ms = now_ms + AGAIN_MS; /* if nothing comes of it */
        list(r, st);
    }
    r->due_ms = known->again_ms < r->due_ms ? known->again_ms : r->due_ms;
}

void registry_tick(struct registry *r, int64_t now_ms)
{
    uint32_t count = streams_count(r->config.streams);

    r->due_ms = INT64_MAX;
    for (uint32_t looks = 0; looks < count && !r->asking; looks++) {
        r->at = r->at + 1 < count ? r->at + 1 : 0;
        look(r, now_ms);
    }
}

int64_t registry_deadline(const struct registry *r)
{
    return r->due_ms;
}

const struct names *registry_names(const struct registry *r)
{
    return r->names;
}

bool registry_complete(const struct registry *r)
{
    if (r->awaits_log || (r->config.links != NULL && !streams_complete(r->config.streams))) {
        return false;
    }
    for (uint32_t i = 0; i < streams_count(r->config.streams); i++) {
        const struct stream *st = streams_at(r->config.streams, i);
        if (is_heard(st) && (is_missing(r, i, st) || st->resets == 0)) {
            return false;
        }
    }
    return true;
}
