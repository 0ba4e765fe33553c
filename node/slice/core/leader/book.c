#include "node/slice/core/leader/book.h"

#include <string.h>

#include "node/slice/core/state/machine_room.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/label_index.h"
#include "proto/model/machine_filter.h"
#include "proto/model/preference.h"

enum { SLOT_BITS = 16 };

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

size_t book_size(uint32_t flights_max, uint32_t machines_max)
{
    return aligned(flights_max * sizeof(struct flight)) + aligned(index_size(flights_max)) +
           aligned(machines_max * sizeof(uint64_t)) + aligned(machines_max * sizeof(uint32_t)) +
           aligned(rooms_size(machines_max)) + aligned(rooms_search_size(machines_max)) +
           2 * aligned(machines_max * sizeof(bool)) +
           aligned(machines_max * sizeof(struct devices)) + aligned(labels_size()) +
           aligned(label_index_size(machines_max)) + aligned(team_sets_size(machines_max));
}

bool book_is_empty(const struct book *b, uint32_t machine)
{
    return slice_machine_at(b->state, machine)->vm_count == 0 && b->memory_held[machine] == 0 &&
           b->millicores_held[machine] == 0;
}

/* Only how many are free counts here, because apply chooses the numbers. */
static void devices_free(const struct book *b, uint32_t machine, struct devices *out)
{
    slice_machine_devices(b->state, machine, out);
    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && out->kinds[i].count != 0; i++) {
        const struct device_kind *held =
            devices_find(&b->devices_held[machine], out->kinds[i].name);
        for (uint32_t k = 0; held != NULL && k < held->count; k++) {
            out->kinds[i].numbers &= out->kinds[i].numbers - 1;
        }
    }
}

bool book_can_hold(const struct book *b, uint32_t machine, const struct devices *wish)
{
    struct devices tally = b->devices_held[machine]; /* it may have kinds that the row has lost */

    return devices_tally_add(&tally, wish);
}

static uint8_t limit(const void *book, uint32_t machine, const char *filter)
{
    const struct book *b = book;
    struct devices devices;

    devices_free(b, machine, &devices);
    return machine_filter_limit(
        filter, &(struct filtered_machine){slice_machine_details(b->state, machine)->labels,
                                           book_is_empty(b, machine), &devices,
                                           slice_machine_at(b->state, machine)->name});
}

static bool precedes(const void *book, uint32_t a, uint32_t b)
{
    (void)book;
    return a < b;
}

static uint64_t rank_of(const struct book *b, unsigned order, uint32_t machine)
{
    struct devices devices;

    devices_free(b, machine, &devices);
    return preference_rank(order, &devices, book_millicores_free(b, b->state, machine));
}

static bool ranks_before(const void *book, unsigned order, uint32_t x, uint32_t y)
{
    const struct book *b = book;
    const uint64_t ranks[] = {rank_of(b, order, x), rank_of(b, order, y)};
    const uint64_t uses[] = {slice_machine_at(b->state, x)->used_seq,
                             slice_machine_at(b->state, y)->used_seq};

    if (ranks[0] != ranks[1]) {
        return ranks[0] > ranks[1];
    }
    return uses[0] != uses[1] ? uses[0] < uses[1] : x < y;
}

static bool exceptions(const void *book, const char *filter, struct rooms_exceptions *out)
{
    return label_index_exceptions(((const struct book *)book)->label_index, filter, out);
}

void book_init(struct book *b, void *memory, const struct slice_state *state, const char *apart,
               uint32_t flights_max, uint32_t machines_max, uint64_t hash_seed)
{
    uint8_t *p = memory;

    FLY_CHECK(flights_max >= 1 && flights_max < UINT32_C(1) << SLOT_BITS);
    *b = (struct book){.flights_max = flights_max, .state = state, .apart = apart};
    key_hash_init(&b->key_hash, hash_seed);
    b->flights = memory;
    p += aligned(flights_max * sizeof(struct flight));
    index_init(&b->by_key, p, flights_max);
    p += aligned(index_size(flights_max));
    b->memory_held = (uint64_t *)(void *)p;
    p += aligned(machines_max * sizeof(uint64_t));
    b->millicores_held = (uint32_t *)(void *)p;
    p += aligned(machines_max * sizeof(uint32_t));
    b->offered = (bool *)p;
    p += aligned(machines_max * sizeof(bool));
    b->whole_held = (bool *)p;
    p += aligned(machines_max * sizeof(bool));
    b->devices_held = (struct devices *)(void *)p;
    p += aligned(machines_max * sizeof(struct devices));
    rooms_init(&b->rooms, p, hash_seed);
    p += aligned(rooms_size(machines_max));
    b->search =
        rooms_search_init(p, &(struct rooms_search_config){&b->rooms, machines_max, b, limit,
                                                           precedes, ranks_before, exceptions});
    p += aligned(rooms_search_size(machines_max));
    b->label_index = label_index_init(p);
    p += aligned(label_index_size(machines_max));
    b->team_sets = team_sets_init(p, machines_max);
    p += aligned(team_sets_size(machines_max));
    labels_init(&b->labels, p, hash_seed);
    for (unsigned i = 0; i < FLY_ARRAY_COUNT(b->lists); i++) {
        fly_list_init(&b->lists[i]);
    }
}

static uint32_t hash_key(const struct book *b, const struct fly_key *key)
{
    return key_hash_scatter(key_hash_of(&b->key_hash, key));
}

static uint32_t slot_of(const struct book *b, const struct flight *f)
{
    return (uint32_t)(f - b->flights);
}

struct flight *book_first(const struct book *b, enum flight_state state)
{
    const struct fly_list *head = &b->lists[state];

    return fly_list_empty(head) ? NULL : FLY_CONTAINER(head->next, struct flight, link);
}

struct flight *book_add(struct book *b, const struct command *command, enum flight_state state,
                        const struct reserve *reserve)
{
    struct flight *f = book_first(b, FLIGHT_FREE);

    if (f != NULL) {
        fly_list_drop(&f->link);
    } else if (b->fresh < b->flights_max) {
        f = &b->flights[b->fresh++];
    } else {
        return NULL;
    }
    f->command = *command; /* most of it, and so not zeroed before */
    memset(&f->reserve, 0, sizeof *f - offsetof(struct flight, reserve));
    f->state = state;
    fly_list_append(&b->lists[state], &f->link);
    b->flight_count++;
    f->keyed = command_launches(command->type) || command->type == COMMAND_BIND ||
               command->type == COMMAND_CANCEL;
    if (f->keyed) {
        f->hash = hash_key(b, &command->key);
        index_add(&b->by_key, f->hash, slot_of(b, f));
    }
    if (reserve != NULL) {
        f->reserve = *reserve;
        b->millicores_held[reserve->machine] += reserve->millicores;
        b->memory_held[reserve->machine] += reserve->memory_bytes;
        if (reserve->whole) {
            b->whole_held[reserve->machine] = true;
        }
        if (reserve->devices) {
            FLY_CHECK(
                devices_tally_add(&b->devices_held[reserve->machine], &command->terms.devices));
        }
        book_look(b, reserve->machine);
        labels_add(&b->labels, command->subject, command->labels, reserve->machine);
    }
    return f;
}

void book_move(struct book *b, struct flight *f, enum flight_state state)
{
    FLY_CHECK(f->state != FLIGHT_FREE && state != FLIGHT_FREE);
    fly_list_drop(&f->link);
    fly_list_append(&b->lists[state], &f->link);
    f->state = state;
}

void book_drop(struct book *b, struct flight *f)
{
    const struct reserve *r = &f->reserve;

    FLY_CHECK(f->state != FLIGHT_FREE);
    if (f->keyed) {
        index_drop(&b->by_key, f->hash, slot_of(b, f));
    }
    FLY_CHECK(b->millicores_held[r->machine] >= r->millicores);
    FLY_CHECK(b->memory_held[r->machine] >= r->memory_bytes);
    b->millicores_held[r->machine] -= r->millicores;
    b->memory_held[r->machine] -= r->memory_bytes;
    if (r->whole) {
        b->whole_held[r->machine] = false;
    }
    if (r->devices) {
        devices_tally_drop(&b->devices_held[r->machine], &f->command.terms.devices);
    }
    labels_drop(&b->labels, f->command.subject, f->command.labels, r->machine);
    if (r->millicores != 0 || r->memory_bytes != 0) {
        book_look(b, r->machine);
    }
    fly_list_drop(&f->link);
    f->state = FLIGHT_FREE;
    f->id = (struct earmark_id){.slice = 0};
    fly_list_append(&b->lists[FLIGHT_FREE], &f->link);
    b->flight_count--;
}

struct flight *book_find(const struct book *b, const char *subject, const struct fly_key *key)
{
    struct index_cursor at = index_search(&b->by_key, hash_key(b, key));

    for (;;) {
        uint32_t slot = index_next(&b->by_key, &at);
        if (slot == UINT32_MAX) {
            return NULL;
        }
        struct flight *f = &b->flights[slot];
        if (key_equal(&f->command.key, key) && strcmp(f->command.subject, subject) == 0) {
            return f;
        }
    }
}

struct flight *book_find_earmark(const struct book *b, const struct earmark_id *id)
{
    uint32_t slot = (uint32_t)(id->counter & ((UINT32_C(1) << SLOT_BITS) - 1));

    if (slot >= b->fresh || id->slice == 0) {
        return NULL;
    }
    struct flight *f = &b->flights[slot];
    return f->state != FLIGHT_FREE && earmark_equal(&f->id, id) ? f : NULL;
}

bool flight_wait(struct flight *f, uint64_t cookie, enum owner_call_kind kind)
{
    if (f->waiter_count == FLIGHT_WAITERS_MAX) {
        return false;
    }
    f->waiters[f->waiter_count++] = (struct waiter){.cookie = cookie, .kind = kind};
    return true;
}

static uint32_t millicores_free(const struct book *b, const struct slice_machine *m,
                                uint32_t machine)
{
    uint32_t taken = m->millicores_used + b->millicores_held[machine];

    return taken < m->cores * MILLICORES && !b->whole_held[machine] ? m->cores * MILLICORES - taken
                                                                    : 0;
}

static uint64_t memory_free(const struct book *b, const struct slice_machine *m, uint32_t machine)
{
    uint64_t taken = m->memory_used_bytes + b->memory_held[machine];

    return taken < m->memory_bytes && !b->whole_held[machine] ? m->memory_bytes - taken : 0;
}

uint32_t book_millicores_free(const struct book *b, const struct slice_state *s, uint32_t machine)
{
    return millicores_free(b, slice_machine_at(s, machine), machine);
}

uint64_t book_memory_free(const struct book *b, const struct slice_state *s, uint32_t machine)
{
    return memory_free(b, slice_machine_at(s, machine), machine);
}

struct placing_machine book_describe(const struct book *b, uint32_t machine,
                                     struct devices *devices)
{
    const struct slice_machine *m = slice_machine_at(b->state, machine);

    if (m->has_devices) {
        devices_free(b, machine, devices);
    }
    return (struct placing_machine){.name = m->name,
                                    .labels = slice_machine_details(b->state, machine)->labels,
                                    .cores = m->cores,
                                    .memory_bytes = m->memory_bytes,
                                    .millicores_free = millicores_free(b, m, machine),
                                    .memory_free_bytes = memory_free(b, m, machine),
                                    .devices = m->has_devices ? devices : NULL,
                                    .in_use = !book_is_empty(b, machine),
                                    .unreachable = book_withholds(b, machine),
                                    .cordoned = m->cordoned,
                                    .down = machine_is_shut(m),
                                    .clean_s = m->clean_s,
                                    .booked_s = m->booked_s};
}

/* The last byte of a region's name is always free for the mark. */
static struct room room_of(const char *region, bool booked, uint32_t millicores,
                           uint64_t memory_bytes)
{
    struct room room = {.cores = millicores, .memory_bytes = memory_bytes};

    FLY_CHECK(fly_copy_string(room.region, sizeof room.region, region));
    room.region[ROOMS_REGION_SIZE - 1] = booked ? '\1' : '\0';
    return room;
}

void book_look(struct book *b, uint32_t machine)
{
    const struct slice_machine *m = slice_machine_at(b->state, machine);
    const char *labels = slice_machine_details(b->state, machine)->labels;
    struct room room = room_of(m->region, m->booked_s != 0, millicores_free(b, m, machine),
                               memory_free(b, m, machine));
    bool takes = m->name[0] != '\0' && !m->cordoned && !machine_is_shut(m) &&
                 strcmp(m->name, b->apart) != 0 && !book_withholds(b, machine);

    if (takes) {
        room.section = team_sets_put(b->team_sets, machine, labels);
        label_index_put(b->label_index, machine, labels, m->name);
    }
    rooms_put(&b->rooms, machine, takes ? &room : NULL);
}

uint32_t book_choose(const struct book *b, const char *region, struct reservation amount,
                     bool least)
{
    const struct room wanted = room_of(region, false, amount.millicores, amount.memory_bytes);

    return rooms_find(&b->rooms, &wanted, least);
}

static void describe_machine(const void *book, uint32_t machine, struct preference_machine *out)
{
    const struct book *b = book;

    devices_free(b, machine, &out->devices);
    out->millicores = book_millicores_free(b, b->state, machine);
}

uint32_t book_choose_matching(const struct book *b, const char *region, struct reservation amount,
                              const struct preference *preference, struct rooms_query query,
                              bool booked)
{
    uint32_t best = SLICE_NONE;

    query.wanted = room_of(region, booked, amount.millicores, amount.memory_bytes);
    (void)preference_search(preference, b->search, query, describe_machine, b, &best);
    return best;
}

uint32_t book_rank(const struct book *b, const char *region, bool booked, struct rooms_query query,
                   uint32_t *out, uint32_t max)
{
    query.wanted = room_of(region, booked, 0, 0);
    return rooms_rank(b->search, &query, out, max);
}
