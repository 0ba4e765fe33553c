#include "node/line/occupancy.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/core/catalog/places.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum {
    NAMED_MAX = 64,        /* for more machines, a listing reads the whole slice */
    VMS_PER_PAUSE_MS = 10, /* keeps the listing of a large slice from filling its owner's loop */
    RETRY_MS = 1000,
    PAGE_MS = 2000,
};

struct machine_occupancy {
    struct line_holding *holdings; /* as in struct line_machine */
    uint32_t holding_count;
    uint32_t booking_count;
    bool is_listed;
    uint64_t listing; /* that was begun after its last change, and is under way; or 0 */
};

struct tenant {
    uint32_t place;
    struct line_holding holding;
};

struct slice_listing {
    uint32_t tag;
    int64_t rested_ms;
    uint64_t id; /* 0: none is under way */
    bool is_sent;
    bool is_first;    /* for one of its machines */
    uint32_t *places; /* that it is about */
    size_t place_count;
    char names[NAMED_MAX][FLY_NAME_SIZE]; /* of the first of those */
    struct tenant *found;
    size_t found_count;
};

void occupancy_init(struct occupancy *o, struct front *f)
{
    *o = (struct occupancy){.front = f, .last_listing = o->last_listing, .due_ms = LINE_NEVER};
    for (size_t i = 0; i < OCCUPANCY_BUCKETS; i++) {
        fly_list_init(&o->by_user[i]);
    }
}

void occupancy_clear(struct occupancy *o)
{
    for (size_t i = 0; i < o->count; i++) {
        free(o->machines[i].holdings);
    }
    for (size_t i = 0; i < o->slice_count; i++) {
        free(o->slices[i].places);
        free(o->slices[i].found);
    }
    free(o->machines);
    free(o->current);
    free(o->slices);
    occupancy_init(o, o->front);
}

/* --- machines --- */

static void grow(struct occupancy *o)
{
    const size_t count = catalog_place_count(o->front->config.catalog);
    const size_t words = o->current != NULL ? line_set_words(o->count) : 0;

    if (o->current != NULL && count == o->count) {
        return;
    }
    o->machines = reallocarray(o->machines, count + 1, sizeof *o->machines);
    o->current = reallocarray(o->current, line_set_words(count), sizeof *o->current);
    FLY_CHECK(o->machines != NULL && o->current != NULL);
    memset(o->machines + o->count, 0, (count - o->count) * sizeof *o->machines);
    memset(o->current + words, 0, (line_set_words(count) - words) * sizeof *o->current);
    o->count = count;
}

/* The tenants are sorted, with the bookings last. */
static void store(struct occupancy *o, uint32_t place, const struct tenant *tenants, size_t count)
{
    struct machine_occupancy *m = &o->machines[place];

    for (size_t i = 0; i < (size_t)m->holding_count + m->booking_count; i++) {
        fly_list_drop(&m->holdings[i].link);
    }
    free(m->holdings);
    m->holdings = count > 0 ? calloc(count, sizeof *m->holdings) : NULL;
    FLY_CHECK(count == 0 || m->holdings != NULL);
    m->holding_count = m->booking_count = 0;
    m->is_listed = true;
    for (size_t i = 0; i < count; i++) {
        struct line_holding *h = &m->holdings[i];
        *h = tenants[i].holding;
        ++*(h->is_booking ? &m->booking_count : &m->holding_count);
        fly_list_append(&o->by_user[h->user % OCCUPANCY_BUCKETS], &h->link);
    }
}

/* An outdated list of a machine that matters is replaced in a moment. Any other may grow old. */
static void doubt(struct occupancy *o, size_t place, bool matters)
{
    line_set_drop(o->current, place);
    o->machines[place].listing = 0;
    o->machines[place].is_listed = o->machines[place].is_listed && matters;
}

bool occupancy_follow(struct occupancy *o, const uint64_t *set, size_t set_count)
{
    const struct catalog *c = o->front->config.catalog;
    const uint64_t count = catalog_change_count(c);
    bool has_changed = count - o->changes > CATALOG_CHANGES_KEPT;

    for (size_t i = 0; has_changed && i < o->count; i++) {
        doubt(o, i, false);
    }
    grow(o);
    for (o->changes = has_changed ? count : o->changes; o->changes < count; o->changes++) {
        const uint32_t place = catalog_change_at(c, o->changes);
        const bool matters = place < set_count && line_set_has(set, place);
        doubt(o, place, matters);
        has_changed = has_changed || matters;
    }
    return has_changed;
}

void occupancy_describe(const struct occupancy *o, size_t place, struct line_machine *m)
{
    const struct machine_occupancy *known = &o->machines[place];

    m->is_unlisted = !known->is_listed;
    m->is_stale = !line_set_has(o->current, place);
    m->holdings = known->holdings;
    m->holding_count = known->is_listed ? known->holding_count : 0;
    m->booking_count = known->is_listed ? known->booking_count : 0;
}

const struct line_holding *occupancy_next_held(const struct occupancy *o, uint64_t user,
                                               const struct line_holding *after)
{
    const struct fly_list *head = &o->by_user[user % OCCUPANCY_BUCKETS];

    for (struct fly_list *at = after != NULL ? after->link.next : head->next; at != head;
         at = at->next) {
        if (FLY_CONTAINER(at, struct line_holding, link)->user == user) {
            return FLY_CONTAINER(at, struct line_holding, link);
        }
    }
    return NULL;
}

/* --- listings --- */

static void make_room(struct slice_listing *s, size_t more)
{
    s->found = reallocarray(s->found, s->found_count + more + 1, sizeof *s->found);
    FLY_CHECK(s->found != NULL);
}

/* A lease is renewed until its limit, unless it is revoked. */
static void add_vm(const struct occupancy *o, struct slice_listing *s, const struct vm *vm)
{
    const bool is_booking = vm->state == VM_BOOKED;

    if (is_booking && vm->missed) {
        return;
    }
    s->found[s->found_count++] = (struct tenant){
        catalog_place_of(o->front->config.catalog, s->tag, vm->machine),
        {.user = line_user_id(vm->subject),
         .since_ms = is_booking ? booking_ms(vm->starts_s) : vm->created_ms,
         .end_ms = vm->held && vm->revoked_by[0] == '\0' ? vm->limit_ms : vm->ends_ms,
         .fixed_end = vm->fixed_end,
         .is_booking = is_booking,
         .share = {RESERVED(vm), vm->devices, vm->whole}}};
}

static int by_place(const void *a, const void *b)
{
    const struct tenant *x = a;
    const struct tenant *y = b;

    return x->place != y->place ? (x->place > y->place) - (x->place < y->place)
                                : x->holding.is_booking - y->holding.is_booking;
}

/* After a failure, the earlier lists stay. */
static void finish(struct occupancy *o, struct slice_listing *s, bool is_complete)
{
    size_t end = 0;

    make_room(s, 0);
    qsort(s->found, s->found_count, sizeof *s->found, by_place);
    for (size_t i = 0; i < s->place_count; i++) {
        const uint32_t place = s->places[i];
        size_t first = end;
        for (; end < s->found_count && s->found[end].place <= place; end++) {
            first += s->found[end].place < place;
        }
        if (is_complete) {
            store(o, place, s->found + first, end - first);
        }
        if (is_complete && o->machines[place].listing == s->id) {
            line_set_add(o->current, place);
        }
    }
    const int64_t pause_ms = is_complete ? (int64_t)(s->found_count / VMS_PER_PAUSE_MS) : RETRY_MS;

    s->rested_ms = pause_ms > 0 ? host_now().boot_ms + pause_ms : 0;
    free(s->found);
    free(s->places);
    s->found = NULL;
    s->places = NULL;
    s->id = s->found_count = s->place_count = 0;
    s->is_sent = s->is_first = false;
}

/* Returns how many names there are; 0: the listing is of all machines. */
static size_t name_machines(struct slice_listing *s, char *out[static NAMED_MAX])
{
    const size_t count = s->place_count <= NAMED_MAX ? s->place_count : 0;

    for (size_t i = 0; i < count; i++) {
        out[i] = s->names[i];
    }
    return count;
}

static void list_here(const struct occupancy *o, struct slice_listing *s, struct owner *owner)
{
    char *names[NAMED_MAX];
    const struct vm_query query = {
        .with_booked = true, .machines = names, .machine_count = name_machines(s, names)};
    struct found_vm *found = NULL;
    const size_t count = front_find_vms(owner_state(owner), &query, SIZE_MAX, &found);
    struct vm vm;

    make_room(s, count);
    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &vm));
        add_vm(o, s, &vm);
    }
    free(found);
}

static bool ask(struct occupancy *o, struct slice_listing *s, uint64_t after, links_done *done)
{
    char *names[NAMED_MAX];
    Fly__V1__SliceListRequest request = FLY__V1__SLICE_LIST_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_owner(o->front->config.directory, s->tag),
                                       .method = &rpc_slice_list,
                                       .request = &request.base,
                                       .timeout_ms = PAGE_MS};

    request.slice = s->tag;
    request.after = after;
    request.with_booked = true;
    request.machines = names;
    request.n_machines = name_machines(s, names);
    s->is_sent = true;
    return front_send(o->front, &remote, done, o, s->id);
}

static bool take_page(const struct occupancy *o, struct slice_listing *s,
                      const Fly__V1__SliceListReply *page)
{
    struct fly_error error;
    struct vm vm;

    make_room(s, page->n_vms);
    for (size_t i = 0; i < page->n_vms; i++) {
        if (vm_read(page->vms[i], &vm, &error) != FLY_OK) {
            return false;
        }
        add_vm(o, s, &vm);
    }
    return true;
}

static void on_page(void *user, uint64_t id, struct rpc_reply *reply)
{
    struct occupancy *o = user;
    const Fly__V1__SliceListReply *page = (const Fly__V1__SliceListReply *)reply->message;

    for (size_t i = 0; i < o->slice_count; i++) {
        struct slice_listing *s = &o->slices[i];
        if (s->id != id) {
            continue;
        }
        const bool is_good = reply->status == FLY_OK && take_page(o, s, page);
        if (!is_good || page->next == 0 || !ask(o, s, page->next, on_page)) {
            finish(o, s, is_good && page->next == 0);
            o->due_ms = 0;
        }
    }
    rpc_reply_fini(reply);
}

static struct slice_listing *listing_of(struct occupancy *o, uint32_t tag)
{
    for (size_t i = 0; i < o->slice_count; i++) {
        if (o->slices[i].tag == tag) {
            return &o->slices[i];
        }
    }
    o->slices = reallocarray(o->slices, o->slice_count + 1, sizeof *o->slices);
    FLY_CHECK(o->slices != NULL);
    o->slices[o->slice_count] = (struct slice_listing){.tag = tag};
    return &o->slices[o->slice_count++];
}

/* Adds the machine to the next listing of its slice, unless the catalog says that it is empty. */
static void request(struct occupancy *o, uint32_t place, int64_t now_ms)
{
    struct catalog_machine m;
    const struct catalog_place at = catalog_place_read(o->front->config.catalog, place, &m);

    if (at.slice == 0 || (m.memory_free_bytes == m.memory_bytes && m.booked_s == 0)) {
        store(o, place, NULL, 0);
        line_set_add(o->current, place);
        return;
    }
    struct slice_listing *s = listing_of(o, at.slice);

    if (!at.reachable || s->is_sent || now_ms < s->rested_ms) {
        o->due_ms = at.reachable && !s->is_sent ? earlier_ms(o->due_ms, s->rested_ms) : o->due_ms;
        return;
    }
    if (s->place_count % NAMED_MAX == 0) {
        s->places = reallocarray(s->places, s->place_count + NAMED_MAX, sizeof *s->places);
        FLY_CHECK(s->places != NULL);
    }
    if (s->place_count < NAMED_MAX) {
        memcpy(s->names[s->place_count], m.name, FLY_NAME_SIZE);
    }
    s->id = s->id != 0 ? s->id : ++o->last_listing;
    s->is_first = s->is_first || !o->machines[place].is_listed;
    s->places[s->place_count++] = place;
    o->machines[place].listing = s->id;
}

void occupancy_fetch(struct occupancy *o, const uint64_t *set, int64_t now_ms)
{
    o->due_ms = LINE_NEVER;
    for (size_t w = 0; w < line_set_words(o->count); w++) {
        for (uint64_t bits = (set != NULL ? set[w] : UINT64_MAX) & ~o->current[w]; bits != 0;
             bits &= bits - 1) {
            const size_t place = 64 * w + (size_t)__builtin_ctzll(bits);
            if (place < o->count) {
                request(o, (uint32_t)place, now_ms);
            }
        }
    }
    for (struct slice_listing *s = o->slices; s < o->slices + o->slice_count; s++) {
        if (s->id == 0 || s->is_sent) {
            continue;
        }
        struct owner *owner = router_owner(o->front->config.router, s->tag);
        if (owner != NULL) {
            list_here(o, s, owner);
        }
        if (owner != NULL || !ask(o, s, 0, on_page)) {
            finish(o, s, owner != NULL);
        }
    }
}

bool occupancy_is_loading(const struct occupancy *o)
{
    for (size_t i = 0; i < o->slice_count; i++) {
        if (o->slices[i].is_first) {
            return true;
        }
    }
    return false;
}
