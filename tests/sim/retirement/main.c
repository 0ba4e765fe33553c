/*
 * sim_retirement [SEEDS] - one slice from its peer's removal until a key holder forgets it.
 *
 * Three peers take the lead from each other over a perfect log, while clients launch, bind, cancel
 * and destroy with keys that they mint for the slice. Each peer learns of the retirement at its own
 * time, and a deposed leader goes on for a while. The owner and retirement.c decide. The forgotten
 * slice must have nothing that a user was promised, and a slice with nothing left must be
 * forgotten.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/slice/core/leader/retirement.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

enum { TAG = 0xabc, OTHER_TAG = 0xdef, PEERS = 3, KEYS = 6, ENTRIES_MAX = 4096, STEPS = 300 };
enum { DEPOSED_MS = 5000, ENTRY_BYTES = 1024, SECOND = 1000 };
#define WALL_MS INT64_C(1800000000000)
#define GB UINT64_C(1000000000)

struct peer {
    struct owner *owner; /* NULL: it does not believe that it leads */
    int64_t notices_ms;  /* that it was deposed */
    bool knows;          /* of the retirement */
    bool has_read_peers;
};

struct promise {
    struct fly_key key;
    uint64_t vm;      /* that lives */
    int64_t until_ms; /* a retry must be answered until then */
};

static struct world {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    struct peer peers[PEERS];
    struct peer *leader;
    uint64_t term;
    size_t entry_count;
    struct promise promises[KEYS];
    bool records_texts;
    bool has_queue;
    bool is_spent; /* some leader has said so */
    bool is_forgotten;
} world;

static struct {
    size_t size;
    uint8_t bytes[ENTRY_BYTES];
} entries[ENTRIES_MAX];

static void require(bool holds, const char *what)
{
    if (!holds) {
        (void)printf("violation with seed %llu: %s\n", (unsigned long long)world.seed, what);
        exit(1);
    }
}

static uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&world.rng, bound);
}

static struct owner_now now(void)
{
    return (struct owner_now){.boot_ms = world.now_ms, .wall_ms = WALL_MS + world.now_ms};
}

/* --- the log and its leaders --- */

static void commit(void)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    struct owner *o = world.leader->owner;
    struct fly_error error;

    for (size_t size; (size = owner_next_batch(o, now(), batch, sizeof batch)) > 0;) {
        FLY_CHECK(size <= ENTRY_BYTES && world.entry_count < ENTRIES_MAX);
        memcpy(entries[world.entry_count].bytes, batch, size);
        entries[world.entry_count++].size = size;
        FLY_CHECK(owner_apply(o, batch, size, &error) == FLY_OK);
    }
}

static struct owner_answer call(const struct owner_call *c)
{
    struct owner_answer answer;

    owner_tick(world.leader->owner, now());
    owner_call(world.leader->owner, c, now());
    commit();
    FLY_CHECK(owner_next_answer(world.leader->owner, &answer));
    return answer;
}

static void take_over(struct peer *p)
{
    const struct owner_config config = {
        .slice = {.machines_max = 1, .records_max = 64, .jobs_max = WORK_JOBS_MIN},
        .tag = TAG,
        .root_tag = OTHER_TAG,
        .flights_max = 16,
        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
        .events_max = 4,
        .events_bytes_max = 2048,
        .boot = ++world.term,
        .standby = true};
    struct fly_error error;

    if (world.leader != NULL) {
        world.leader->notices_ms = world.now_ms + below(DEPOSED_MS);
    }
    free(p->owner);
    *p = (struct peer){.owner = owner_init(calloc(1, owner_size(&config)), &config),
                       .notices_ms = INT64_MAX,
                       .knows = p->knows};
    world.leader = p;
    for (size_t i = 0; i < world.entry_count; i++) {
        FLY_CHECK(owner_apply(p->owner, entries[i].bytes, entries[i].size, &error) == FLY_OK);
    }
    owner_lead(p->owner, world.term, 1, now());
    commit();
}

static void change_machine(enum owner_machine_change change)
{
    (void)call(&(struct owner_call){.kind = OWNER_MACHINE,
                                    .machine_change = change,
                                    .name = "m",
                                    .region = "SIN",
                                    .cores = 8,
                                    .memory_bytes = 8 * GB});
}

/* --- the peers --- */

/* With one other peer, this one has read a majority. */
static void read_peer(struct peer *p)
{
    p->knows |= world.peers[(p - world.peers + 1 + below(PEERS - 1)) % PEERS].knows;
    p->has_read_peers = true;
}

/* As node/loop/node_retired.c and node/slice/bids.c do it. */
static void review(struct peer *p)
{
    const int copies = world.peers[0].knows + world.peers[1].knows + world.peers[2].knows;
    const struct retirement_view view = {.has_read_peers = p->has_read_peers,
                                         .is_retired = p->knows,
                                         .is_stored = p->knows && 2 * copies > PEERS,
                                         .may_record_texts = world.records_texts};

    if (p->owner != NULL && world.now_ms >= p->notices_ms) {
        free(p->owner);
        p->owner = NULL;
    }
    if (p->owner == NULL) {
        return;
    }
    world.is_spent |= retirement_review(p->owner, view, now());
    if (p == world.leader) {
        commit();
        if (slice_totals(owner_state(p->owner))->machines > 0) {
            owner_offer(p->owner, 0, !p->knows);
        }
        if (p->knows && slice_totals(owner_state(p->owner))->machines > 0) {
            change_machine(OWNER_MACHINE_REMOVE);
        }
    }
}

static void forget(void)
{
    for (size_t i = 0; i < KEYS; i++) {
        require(world.promises[i].vm == 0, "a VM is lost with the slice");
        require(world.promises[i].until_ms <= world.now_ms, "a key is lost with the slice");
    }
    require(!world.has_queue, "a queue is lost with the slice");
    require(!world.records_texts, "the home of text keys is forgotten");
    world.is_forgotten = true;
}

/* --- the users --- */

static void release(struct promise *p)
{
    const bool is_here = vmid_tag(p->vm) == TAG;
    const struct owner_answer answer =
        call(&(struct owner_call){.kind = is_here ? OWNER_DESTROY : OWNER_RELEASE,
                                  .subject = "ada",
                                  .key = p->key,
                                  .vm = p->vm});

    require(answer.code == (is_here ? OWNER_VM : OWNER_DONE_OK), "a VM cannot be destroyed");
    p->vm = 0;
    p->until_ms = world.now_ms + SLICE_KEY_LIFE_MS;
}

/* The slice is the key's home. If it has no room, the VM is in another slice. */
static void launch(struct promise *p)
{
    struct owner_call c = {.kind = OWNER_OPEN,
                           .commit = true,
                           .subject = "ada",
                           .region = "SIN",
                           .cores = 1,
                           .memory_bytes = GB};
    uint8_t random[FLY_KEY_RANDOM_SIZE];

    fly_rng_fill(&world.rng, random, sizeof random);
    key_mint(&c.key, TAG, (uint32_t)(now().wall_ms / SECOND), random);
    p->key = c.key;
    const struct owner_answer opened = call(&c);
    p->vm = opened.code == OWNER_VM ? opened.vm_id : 0;
    c.kind = OWNER_BIND;
    c.earmark = (struct earmark_id){.slice = OTHER_TAG, .term = 1, .boot = 1, .counter = 1};
    if (opened.code == OWNER_ELSEWHERE && call(&c).code == OWNER_BOUND) {
        c.kind = OWNER_DONE;
        c.vm = p->vm = vmid_make(OTHER_TAG, 1);
        FLY_CHECK(call(&c).code == OWNER_DONE_OK);
    }
}

/* As node/platform/jobs/front_work_probe.c admits it. Nobody needs a queue without settings or
 * jobs. */
static void set_queue(bool exists)
{
    struct owner *o = world.leader->owner;
    const struct work_command set = {.type = WORK_SET, .queue = "q", .set = {.attempts = exists}};

    if (world.has_queue != exists && (!exists || retirement_intake(o) == RETIREMENT_OPEN)) {
        desk_call(owner_desk(o), &(struct desk_call){.command = set}, world.now_ms);
        commit();
        const struct work *work = slice_work(owner_state(o));
        world.has_queue = work_configured(work_queue_at(work, work_queue_find(work, "q")));
        FLY_CHECK(world.has_queue == exists);
    }
}

static void act_as_user(unsigned zeal)
{
    struct promise *p = &world.promises[below(KEYS)];

    if (p->vm != 0) {
        release(p);
    } else if (p->until_ms <= world.now_ms && fly_rng_chance(&world.rng, zeal)) {
        launch(p);
    } else if (below(8) == 0) {
        set_queue(fly_rng_chance(&world.rng, zeal / 2));
    }
}

/* --- a run --- */

static void step(unsigned zeal)
{
    struct peer *p = &world.peers[below(PEERS)];
    const uint32_t kind = below(100);

    world.now_ms += below(40) == 0 ? SLICE_KEY_LIFE_MS : below(2 * SECOND);
    if (kind < 45) {
        review(p);
    } else if (kind < 70) {
        act_as_user(zeal);
    } else if (kind < 80) {
        read_peer(p);
    } else if (kind < 88) {
        take_over(p);
    } else if (kind < 92) {
        world.leader->knows = true; /* the removal, perhaps repeated */
    } else if (world.is_spent) {
        forget();
    }
}

static void settle(void)
{
    for (size_t i = 0; i < KEYS; i++) {
        if (world.promises[i].vm != 0) {
            release(&world.promises[i]);
        }
    }
    set_queue(false);
    for (size_t i = 0; i < PEERS; i++) {
        world.peers[i].knows = true;
    }
    for (int i = 0; i < 4; i++) {
        review(world.leader);
        world.now_ms += SLICE_KEY_LIFE_MS;
    }
    require(world.is_spent || world.records_texts, "a slice with nothing left is not forgotten");
    if (world.is_spent) {
        forget();
    }
}

static bool run_seed(uint64_t seed)
{
    world = (struct world){.seed = seed, .records_texts = seed % 16 == 0};
    fly_rng_seed(&world.rng, seed);
    const unsigned zeal = 20 + below(300);
    take_over(&world.peers[0]);
    if (seed % 3 != 0) {
        change_machine(OWNER_MACHINE_ADD);
    }
    for (int i = 0; i < STEPS && !world.is_forgotten; i++) {
        step(zeal);
    }
    const bool ended_early = world.is_forgotten;
    if (!ended_early) {
        settle();
    }
    for (size_t i = 0; i < PEERS; i++) {
        free(world.peers[i].owner);
    }
    return ended_early;
}

int main(int argc, char **argv)
{
    const unsigned long seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : 300;
    unsigned long early = 0;

    for (unsigned long seed = 1; seed <= seeds; seed++) {
        early += run_seed(seed);
    }
    (void)printf("%lu seeds passed, and %lu slices ended beside their users\n", seeds, early);
    return early > 0 ? 0 : 1;
}
