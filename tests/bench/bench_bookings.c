/*
 * bench_bookings - what bookings cost others, in the cores of a slice and of an edge alone.
 *
 *   bench_bookings
 *
 * Prints a JSON line for each number of booked machines, beside 100 that have no booking. Times are
 * microseconds of the processor: for a launch and its destroy, for a lookup after such a change,
 * and for the list of machines that could be booked.
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "node/cluster/core/catalog/lookup.h"
#include "node/slice/core/leader/owner.h"
#include "proto/base/check.h"

enum { OPEN = 100, BOOKED_MAX = 20000, TAG = 7, ROUNDS = 2000, SCANS = 50, WALL_S = 1800000000 };

#define GB UINT64_C(1000000000)

struct bench {
    struct owner *owner;
    struct catalog *catalog;
    uint32_t keys;
    uint64_t seq; /* of the last event that the catalog has */
    uint8_t batch[SLICE_BATCH_BYTES_MAX];
};

static const struct owner_now now = {.boot_ms = 1, .wall_ms = WALL_S * INT64_C(1000)};

static double cpu_us(void)
{
    struct timespec time;

    FLY_CHECK(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time) == 0);
    return (double)time.tv_sec * 1e6 + (double)time.tv_nsec / 1e3;
}

static void settle(struct bench *b)
{
    size_t size = 0;

    while ((size = owner_next_batch(b->owner, now, b->batch, sizeof b->batch)) > 0) {
        FLY_CHECK(owner_apply(b->owner, b->batch, size, NULL) == FLY_OK);
        for (const struct event *e; (e = owner_event_applied(b->owner, b->seq + 1)) != NULL;) {
            FLY_CHECK(catalog_apply(b->catalog, e) == FLY_OK);
            b->seq++;
        }
    }
}

/* Returns the id of its VM. */
static uint64_t perform(struct bench *b, struct owner_call *call)
{
    struct owner_answer answer;
    char key[16];

    (void)snprintf(key, sizeof key, "%u", b->keys++);
    FLY_CHECK(key_from_text(key, &call->key));
    owner_call(b->owner, call, now);
    settle(b);
    FLY_CHECK(owner_next_answer(b->owner, &answer));
    FLY_CHECK(answer.code == OWNER_VM || answer.code == OWNER_DONE_OK);
    return answer.vm_id;
}

static struct owner_call launch_of(const char *where, bool whole, uint32_t ttl_s)
{
    struct owner_call call = {.kind = OWNER_OPEN,
                              .commit = true,
                              .subject = "ana",
                              .region = "SIN",
                              .cores = !whole,
                              .memory_bytes = whole ? 0 : GB,
                              .ttl_s = ttl_s,
                              .terms.whole = whole};

    (void)fly_copy_string(call.where, sizeof call.where, where);
    return call;
}

static void add_machine(struct bench *b, uint32_t number, bool is_booked)
{
    struct machine_details details = {.labels = "rig"};
    struct owner_call add = {.kind = OWNER_MACHINE,
                             .machine_change = OWNER_MACHINE_ADD,
                             .region = "SIN",
                             .cores = 8,
                             .memory_bytes = 64 * GB,
                             .details = is_booked ? &details : NULL};
    struct owner_call booking = launch_of("", true, 3600);

    (void)snprintf(add.name, sizeof add.name, "m%u", number);
    (void)perform(b, &add);
    if (is_booked) {
        (void)fly_copy_string(booking.machine, sizeof booking.machine, add.name);
        booking.terms.starts_s = WALL_S + 7200;
        booking.terms.until_s = booking.terms.starts_s + 3600;
        (void)perform(b, &booking);
    }
}

static void cycle(struct bench *b, struct owner_call launch)
{
    struct owner_call destroy = {.kind = OWNER_DESTROY, .vm = perform(b, &launch)};

    (void)perform(b, &destroy);
}

static double time_launches(struct bench *b, struct owner_call launch)
{
    cycle(b, launch); /* the first search with a filter visits every machine */
    const double begin_us = cpu_us();

    for (uint32_t i = 0; i < ROUNDS; i++) {
        cycle(b, launch);
    }
    return (cpu_us() - begin_us) / ROUNDS;
}

static bool enters(void *user, const char *region)
{
    (void)user;
    (void)region;
    return true;
}

static void offer(void *user, const struct catalog_machine *m, uint64_t rank, uint64_t fits)
{
    (void)user;
    (void)rank;
    FLY_CHECK(fits > 0 && m->booked_s == 0);
}

static double time_lookups(struct bench *b)
{
    double sum_us = 0;

    for (uint32_t i = 0; i <= ROUNDS; i++) {
        struct catalog_lookup lookup = {
            .spec = {.cores = 1, .memory_bytes = GB}, .limit = 8, .enters = enters, .offer = offer};
        cycle(b, launch_of("", false, 0));
        const double begin_us = cpu_us();
        catalog_look_up(b->catalog, TAG, NULL, &lookup);
        sum_us += i > 0 ? cpu_us() - begin_us : 0;
        FLY_CHECK(lookup.machines == OPEN);
    }
    return sum_us / ROUNDS;
}

static void count_bookable(void *user, const struct slice_machine *m,
                           const struct placing_verdict *v)
{
    (void)m;
    (void)v;
    ++*(uint32_t *)user;
}

/* For the hour of the bookings. */
static double time_bookable(struct bench *b)
{
    static int64_t scratch[OPEN + BOOKED_MAX];
    struct owner_call booking = launch_of("", true, 3600);
    const double begin_us = cpu_us();

    booking.terms.starts_s = WALL_S + 7200;
    booking.terms.until_s = booking.terms.starts_s + 3600;
    for (uint32_t i = 0; i < SCANS; i++) {
        uint32_t count = 0;
        const struct bookable_search search = {
            .scratch = scratch, .visit = count_bookable, .user = &count};
        FLY_CHECK(owner_list_bookable(b->owner, &booking, now, &search) == NULL);
        FLY_CHECK(count == OPEN);
    }
    return (cpu_us() - begin_us) / SCANS;
}

/* The control: reads each machine from the catalog, as a list of machines must at least. */
static double time_reading(struct bench *b)
{
    const double begin_us = cpu_us();
    struct catalog_machine m;

    for (uint32_t i = 0; i < SCANS; i++) {
        for (uint64_t at = 0; catalog_machine_next(b->catalog, TAG, &at, &m);) {
            FLY_CHECK(m.cores > 0);
        }
    }
    return (cpu_us() - begin_us) / SCANS;
}

static void begin(struct bench *b)
{
    const struct catalog_config catalog = {.regions_max = 1, .machines_max = OPEN + BOOKED_MAX};
    const struct owner_config config = {
        .slice = {.machines_max = OPEN + BOOKED_MAX, .records_max = 131072},
        .tag = TAG,
        .root_tag = TAG,
        .flights_max = 64,
        .events_max = 1024,
        .events_bytes_max = 1 << 20,
        .boot = 1};
    void *memories[] = {calloc(1, owner_size(&config)), calloc(1, catalog_size(&catalog))};

    FLY_CHECK(memories[0] != NULL && memories[1] != NULL);
    b->owner = owner_init(memories[0], &config);
    b->catalog = catalog_init(memories[1], &catalog);
    owner_set_own_machine(b->owner, "");
    owner_allow_formats(b->owner);
    owner_lead(b->owner, 1, 1, now);
    settle(b);
}

int main(void)
{
    static const uint32_t counts[] = {0, 1000, BOOKED_MAX};
    static struct bench b;
    uint32_t machines = 0;

    begin(&b);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(counts); i++) {
        for (; machines < OPEN + counts[i]; machines++) {
            add_machine(&b, machines, machines >= OPEN);
        }
        const double plain_us = time_launches(&b, launch_of("", false, 0));
        const double whole_us = time_launches(&b, launch_of("", true, 0));
        const double gap_us = counts[i] > 0 ? time_launches(&b, launch_of("rig", true, 60)) : 0;
        (void)printf("{\"booked\":%u,\"plain_us\":%.1f,\"whole_us\":%.1f,\"gap_us\":%.1f,"
                     "\"lookup_us\":%.1f,\"bookable_us\":%.1f,\"reading_us\":%.1f}\n",
                     counts[i], plain_us, whole_us, gap_us, time_lookups(&b), time_bookable(&b),
                     time_reading(&b));
    }
    return 0;
}
