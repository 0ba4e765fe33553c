/*
 * bench_slice - the cores of an edge and a slice alone: how long a choice takes among 262,144
 * machines, what a VM takes of memory, what a launch costs, and how long a snapshot of a million
 * VMs takes to write and to read.
 *
 *   bench_slice [VMS]      [1000000]
 *
 * Prints JSON lines; times are of the processor, since nothing here waits for a disk or a socket.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>

#include "node/cluster/core/catalog/catalog.h"
#include "node/slice/core/leader/owner.h"
#include "node/slice/core/state/snapshot.h"
#include "proto/base/check.h"
#include "proto/base/rooms.h"

enum { MACHINES = 65536, TAG = 7, BATCH = 200 };

#define MEMORY_MAX UINT64_C(1000000000)

struct bench {
    struct owner *owner;
    struct owner_now now;
    struct fly_rng rng;
    uint8_t batch[SLICE_BATCH_BYTES_MAX];
    uint64_t *vms;
    uint32_t vm_count;
};

static int64_t cpu_ns(void)
{
    struct timespec now;

    FLY_CHECK(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now) == 0);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

static double resident_mb(void)
{
    unsigned long pages = 0;
    FILE *file = fopen("/proc/self/statm", "r");

    FLY_CHECK(file != NULL && fscanf(file, "%*u %lu", &pages) == 1);
    (void)fclose(file);
    return (double)pages * 4096 / 1e6;
}

static struct owner *new_owner(void)
{
    const struct owner_config config = {
        .slice = {.machines_max = MACHINES,
                  .records_max = 131072,
                  .memory_max = MEMORY_MAX,
                  .hash_seed = 1},
        .tag = TAG,
        .root_tag = TAG,
        .flights_max = 8192,
        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
        .events_max = 65536,
        .events_bytes_max = 4 << 20,
        .boot = 3,
        .seed = 4,
    };
    void *memory = mmap(NULL, owner_size(&config), PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    FLY_CHECK(memory != MAP_FAILED);
    return owner_init(memory, &config);
}

/* Everything that waits is logged and applied; VMs that came of it are noted. */
static void settle(struct bench *b)
{
    struct owner_answer answer;
    size_t size = 0;

    while ((size = owner_next_batch(b->owner, b->now, b->batch, sizeof b->batch)) > 0) {
        FLY_CHECK(owner_apply(b->owner, b->batch, size, NULL) == FLY_OK);
        while (owner_next_answer(b->owner, &answer)) {
            FLY_CHECK(answer.code == OWNER_VM || answer.code == OWNER_DONE_OK);
            if (answer.kind == OWNER_OPEN) {
                b->vms[b->vm_count++] = answer.vm_id;
            }
        }
    }
}

static void found(struct bench *b, uint32_t cores)
{
    struct owner_call add = {.kind = OWNER_MACHINE,
                             .machine_change = OWNER_MACHINE_ADD,
                             .region = "SIN",
                             .cores = cores,
                             .memory_bytes = UINT64_C(1000000000000)};

    owner_lead(b->owner, 1, 5, b->now);
    settle(b);
    owner_bound_memory(b->owner, MEMORY_MAX, SLICE_WHOLE_MAX);
    for (uint32_t i = 0; i < MACHINES; i++) {
        (void)snprintf(add.name, sizeof add.name, "m-%u", i);
        owner_call(b->owner, &add, b->now);
        if (i % BATCH == 0) {
            settle(b);
        }
    }
    settle(b);
}

static void launch(struct bench *b, uint32_t count)
{
    struct owner_call open = {.kind = OWNER_OPEN,
                              .commit = true,
                              .subject = "alice",
                              .region = "SIN",
                              .cores = 1,
                              .memory_bytes = 1000000};
    uint8_t random[FLY_KEY_RANDOM_SIZE];

    for (uint32_t i = 0; i < count; i++) {
        fly_rng_fill(&b->rng, random, sizeof random);
        key_mint(&open.key, TAG, (uint32_t)(b->now.wall_ms / 1000), random);
        owner_call(b->owner, &open, b->now);
        if (i % BATCH == BATCH - 1 || i + 1 == count) {
            settle(b);
        }
    }
}

static void destroy_all(struct bench *b)
{
    struct owner_call destroy = {.kind = OWNER_DESTROY, .subject = "alice"};

    for (uint32_t i = 0; i < b->vm_count; i++) {
        destroy.vm = b->vms[i];
        owner_call(b->owner, &destroy, b->now);
        if (i % BATCH == BATCH - 1 || i + 1 == b->vm_count) {
            settle(b);
        }
    }
    b->vm_count = 0;
}

static void put(const char *figure, double value)
{
    (void)printf("{\"figure\":\"%s\",\"value\":%.3f}\n", figure, value);
    (void)fflush(stdout);
}

static void snapshots(struct bench *b)
{
    struct slice_state *state = owner_state(b->owner);
    int64_t begin = cpu_ns();
    struct slice_view *view = slice_view_take(state);
    put("snapshot_stall_ms", (double)(cpu_ns() - begin) / 1e6);
    size_t max = snapshot_size_max(view);
    uint8_t *data = malloc(max);

    FLY_CHECK(data != NULL);
    begin = cpu_ns();
    size_t size = snapshot_encode(view, data, max);
    put("snapshot_encode_ms", (double)(cpu_ns() - begin) / 1e6);
    put("snapshot_mb", (double)size / 1e6);
    begin = cpu_ns();
    slice_view_drop(state, view);
    put("snapshot_drop_stall_ms", (double)(cpu_ns() - begin) / 1e6);
    struct owner *copy = new_owner();
    begin = cpu_ns();
    FLY_CHECK(snapshot_decode(owner_state(copy), data, size, NULL) == FLY_OK);
    put("snapshot_decode_ms", (double)(cpu_ns() - begin) / 1e6);
    free(data);
}

/* The event of a launch or an end: what a machine has left is another twentieth. */
static void change(struct catalog *catalog, uint32_t slice, uint32_t machine, uint64_t seq,
                   struct fly_rng *rng)
{
    struct event e = {.slice = slice,
                      .seq = seq,
                      .type = EVENT_VM_STARTED,
                      .machine_cores_free = (uint32_t)fly_rng_below(rng, 7),
                      .machine_memory_free_bytes = fly_rng_below(rng, 7)};

    (void)snprintf(e.machine, sizeof e.machine, "m-%u-%u", slice, machine);
    FLY_CHECK(catalog_apply(catalog, &e) == FLY_OK);
}

/* Four slices of 65,536 machines in one region, which have a twentieth of their cores and memory
 * left, in pieces of any size. The edge chooses two slices, each time after a machine has changed,
 * and an owner its machine. */
static void choices(struct bench *b)
{
    enum { SLICES = 4, CHOICES = 1000000, CORES = 64 };
    const struct catalog_config config = {
        .regions_max = 4, .machines_max = SLICES * MACHINES, .hash_seed = 1};
    struct catalog *catalog = catalog_init(calloc(1, catalog_size(&config)), &config);
    struct catalog_machine m = {.region = "SIN", .cores = CORES, .memory_bytes = CORES};
    struct room room = {.region = "SIN"};
    struct rooms rooms;
    uint32_t found = 0;
    uint32_t slices[2];

    rooms_init(&rooms, calloc(1, rooms_size(MACHINES)), 1);
    for (uint32_t slice = 1; slice <= SLICES; slice++) {
        catalog_set_slice(catalog, slice, &(struct catalog_slice_state){.placeable = true});
        catalog_snapshot_begin(catalog, slice);
        for (uint32_t i = 0; i < MACHINES; i++) {
            (void)snprintf(m.name, sizeof m.name, "m-%u-%u", slice, i);
            m.cores_free = (uint32_t)fly_rng_below(&b->rng, 7);
            m.memory_free_bytes = fly_rng_below(&b->rng, 7);
            FLY_CHECK(catalog_snapshot_put(catalog, slice, &m) == FLY_OK);
            room.cores = m.cores_free;
            room.memory_bytes = m.memory_free_bytes;
            rooms_put(&rooms, i, &room);
        }
        catalog_snapshot_end(catalog, slice, 1);
    }
    int64_t begin = cpu_ns();
    for (uint32_t i = 0; i < CHOICES; i++) {
        change(catalog, 1 + i % SLICES, i / SLICES % MACHINES, 2 + i, &b->rng);
    }
    const int64_t changes_ns = cpu_ns() - begin;
    begin = cpu_ns() + changes_ns;
    for (uint32_t i = 0; i < CHOICES; i++) {
        change(catalog, 1 + i % SLICES, i / SLICES % MACHINES, 2 + CHOICES + i, &b->rng);
        found += catalog_choose(catalog, "SIN", 1 + i % 6, 1 + i / 6 % 6, &b->rng, slices, 2);
    }
    put("choose_slice_us", (double)(cpu_ns() - begin) / 1e3 / CHOICES);
    begin = cpu_ns();
    for (uint32_t i = 0; i < CHOICES; i++) {
        room.cores = 1 + i % 6;
        room.memory_bytes = 1 + i / 6 % 6;
        found += rooms_find(&rooms, &room, false) != UINT32_MAX;
    }
    put("choose_machine_us", (double)(cpu_ns() - begin) / 1e3 / CHOICES);
    FLY_CHECK(found == 3 * CHOICES);
}

int main(int argc, char **argv)
{
    uint32_t vms = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 1000000;
    static struct bench b = {.now = {.boot_ms = 1, .wall_ms = INT64_C(1800000000000)}};

    fly_rng_seed(&b.rng, 1);
    choices(&b);
    b.owner = new_owner();
    b.vms = calloc(vms + 1, sizeof *b.vms);
    FLY_CHECK(b.vms != NULL);
    memset(b.vms, 1, vms * sizeof *b.vms); /* its pages are not to be counted later */
    found(&b, vms * 10 / 9 / MACHINES + 2);
    launch(&b, vms / 2); /* the ring of events grows once */
    double before = resident_mb();
    int64_t begin = cpu_ns();
    const uint32_t rest = vms - vms / 2;
    launch(&b, rest);
    put("launch_us", (double)(cpu_ns() - begin) / 1e3 / rest);
    put("allocation_bytes", (resident_mb() - before) * 1e6 / rest);
    snapshots(&b);
    begin = cpu_ns();
    destroy_all(&b);
    put("destroy_us", (double)(cpu_ns() - begin) / 1e3 / vms);
    launch(&b, vms);
    before = resident_mb();
    destroy_all(&b);
    put("finished_key_bytes", (resident_mb() - before) * 1e6 / vms);
    return 0;
}
