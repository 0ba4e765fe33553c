#include "node/line/occupancy.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum { PAUSE_MIN_MS = 50, VMS_PER_PAUSE_MS = 10, RETRY_MS = 1000, PAGE_MS = 2000 };

struct tenant {
    char machine[FLY_NAME_SIZE];
    struct line_holding holding;
};

struct slice_occupancy {
    struct front *front;
    uint32_t tag;
    uint64_t stamp; /* of its stream when the last listing began; 0: that has failed */
    int64_t rested_ms;
    bool was_asked;
    /* Both are sorted by machine. */
    struct tenant *tenants;
    struct line_holding *holdings;
    size_t count;
    /* The listing under way. */
    uint64_t fetch; /* 0: there is none */
    struct tenant *found;
    size_t found_count;
};

static uint64_t stamp_of(const struct stream *st)
{
    uint64_t first = 0;
    uint64_t last = 0;

    stream_range(st, &first, &last);
    return (last + ((uint64_t)st->resets << 40)) << 1 | 1;
}

static struct slice_occupancy *find_slice(const struct occupancy *o, uint32_t tag)
{
    for (size_t i = 0; i < o->count; i++) {
        if (o->slices[i].tag == tag) {
            return &o->slices[i];
        }
    }
    return NULL;
}

const struct slice_occupancy *occupancy_of(const struct occupancy *o, uint32_t slice)
{
    return find_slice(o, slice);
}

static void make_room(struct slice_occupancy *s, size_t more)
{
    s->found = reallocarray(s->found, s->found_count + more + 1, sizeof *s->found);
    FLY_CHECK(s->found != NULL);
}

/* A lease is renewed until its limit, and a revoked one is about to be released. */
static void add_vm(struct slice_occupancy *s, const struct vm *vm)
{
    struct tenant *t = &s->found[s->found_count++];
    const int64_t end_ms = !vm->held ? vm->ends_ms : vm->revoked_by[0] == '\0' ? vm->limit_ms : 0;

    memcpy(t->machine, vm->machine, sizeof t->machine);
    t->holding = (struct line_holding){.user = line_user_id(vm->subject),
                                       .since_ms = vm->created_ms,
                                       .end_ms = end_ms,
                                       .fixed_end = vm->fixed_end,
                                       .share = {RESERVED(vm), vm->devices, vm->whole}};
}

static int by_machine(const void *a, const void *b)
{
    return strcmp(((const struct tenant *)a)->machine, ((const struct tenant *)b)->machine);
}

/* After a failure, the earlier list stays. */
static void finish(struct occupancy *o, struct slice_occupancy *s, bool is_complete)
{
    if (is_complete) {
        qsort(s->found, s->found_count, sizeof *s->found, by_machine);
        free(s->tenants);
        s->tenants = s->found;
        s->count = s->found_count;
        s->holdings = reallocarray(s->holdings, s->count + 1, sizeof *s->holdings);
        FLY_CHECK(s->holdings != NULL);
        for (size_t i = 0; i < s->count; i++) {
            s->holdings[i] = s->tenants[i].holding;
        }
        o->version++;
    } else {
        free(s->found);
        s->stamp = 0;
    }
    s->rested_ms = host_now().boot_ms +
                   (is_complete ? PAUSE_MIN_MS + (int64_t)(s->count / VMS_PER_PAUSE_MS) : RETRY_MS);
    s->was_asked = true;
    s->fetch = 0;
    s->found = NULL;
    s->found_count = 0;
}

static void list_here(struct slice_occupancy *s, struct owner *owner)
{
    const struct vm_query all = {.region = NULL};
    struct found_vm *found = NULL;
    const size_t count = front_find_vms(owner_state(owner), &all, SIZE_MAX, &found);
    struct vm vm;

    make_room(s, count);
    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &vm));
        add_vm(s, &vm);
    }
    free(found);
}

static bool ask(struct occupancy *o, const struct slice_occupancy *s, uint64_t after,
                links_done *done)
{
    Fly__V1__SliceListRequest request = FLY__V1__SLICE_LIST_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_owner(s->front->config.directory, s->tag),
                                       .method = &rpc_slice_list,
                                       .request = &request.base,
                                       .timeout_ms = PAGE_MS};

    request.slice = s->tag;
    request.after = after;
    return front_send(s->front, &remote, done, o, s->fetch);
}

static bool take_page(struct slice_occupancy *s, const Fly__V1__SliceListReply *page)
{
    struct fly_error error;
    struct vm vm;

    make_room(s, page->n_vms);
    for (size_t i = 0; i < page->n_vms; i++) {
        if (vm_read(page->vms[i], &vm, &error) != FLY_OK) {
            return false;
        }
        add_vm(s, &vm);
    }
    return true;
}

static void on_page(void *user, uint64_t fetch, struct rpc_reply *reply)
{
    struct occupancy *o = user;
    const Fly__V1__SliceListReply *page = (const Fly__V1__SliceListReply *)reply->message;

    for (size_t i = 0; i < o->count; i++) {
        struct slice_occupancy *s = &o->slices[i];
        if (s->fetch != fetch) {
            continue;
        }
        const bool is_good = reply->status == FLY_OK && take_page(s, page);
        if (!is_good || page->next == 0 || !ask(o, s, page->next, on_page)) {
            finish(o, s, is_good && page->next == 0);
        }
    }
    rpc_reply_fini(reply);
}

static int64_t due_ms(const struct slice_occupancy *s, const struct stream *st)
{
    if (st->forgotten || (s != NULL && (s->fetch != 0 || s->stamp == stamp_of(st)))) {
        return INT64_MAX;
    }
    return s != NULL ? s->rested_ms : 0;
}

void occupancy_turn(struct occupancy *o, struct front *f, int64_t now_ms)
{
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        struct slice_occupancy *s = find_slice(o, st->tag);
        if (now_ms < due_ms(s, st)) {
            continue;
        }
        if (s == NULL) {
            o->slices = reallocarray(o->slices, o->count + 1, sizeof *o->slices);
            FLY_CHECK(o->slices != NULL);
            s = &o->slices[o->count++];
            *s = (struct slice_occupancy){.front = f, .tag = st->tag};
        }
        struct owner *owner = router_owner(f->config.router, s->tag);
        s->stamp = stamp_of(st);
        s->fetch = ++o->last_fetch;
        if (owner != NULL) {
            list_here(s, owner);
        }
        if (owner != NULL || !ask(o, s, 0, on_page)) {
            finish(o, s, owner != NULL);
        }
    }
}

int64_t occupancy_deadline(const struct occupancy *o, const struct front *f)
{
    int64_t deadline_ms = INT64_MAX;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        deadline_ms = earlier_ms(deadline_ms, due_ms(find_slice(o, st->tag), st));
    }
    return deadline_ms;
}

bool occupancy_is_loading(const struct occupancy *o)
{
    for (size_t i = 0; i < o->count; i++) {
        if (!o->slices[i].was_asked) {
            return true;
        }
    }
    return false;
}

void occupancy_describe(const struct slice_occupancy *s, struct line_machine *m)
{
    size_t first = 0;

    m->holdings = NULL;
    m->holding_count = 0;
    if (s == NULL || s->count == 0) {
        return;
    }
    for (size_t end = s->count; first < end;) {
        const size_t middle = first + (end - first) / 2;
        if (strcmp(s->tenants[middle].machine, m->machine.name) < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    m->holdings = s->holdings + first;
    while (first + m->holding_count < s->count &&
           strcmp(s->tenants[first + m->holding_count].machine, m->machine.name) == 0) {
        m->holding_count++;
    }
}

void occupancy_clear(struct occupancy *o)
{
    for (size_t i = 0; i < o->count; i++) {
        free(o->slices[i].tenants);
        free(o->slices[i].holdings);
        free(o->slices[i].found);
    }
    free(o->slices);
    *o = (struct occupancy){.version = o->version + 1, .last_fetch = o->last_fetch};
}
