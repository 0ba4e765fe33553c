/*
 * sim_replica - replicas of one slice's log over one store, under a virtual clock.
 *
 *   sim_replica [--seed N] [--seeds N] [--cover]
 *
 * Requests and answers are late, lost and doubled, servers are behind, nodes stand still, start
 * anew and all want to lead. Clients put keys and ask for them. It ends at the first thing that is
 * wrong, with the seed that shows it again:
 *
 * The first node has a folder, too. In every other run the log begins there, and moves to the
 * store; now and then it goes back, and returns. The node remembers where it is, as node/slice
 * does.
 *
 * - an entry that two replicas read differently, or that changed; a key that was put twice;
 * - a key that was acknowledged, and that a later leader does not have or denies;
 * - two leaders of one term; a leader that has not read all;
 * - after all is well again: no leader within two seconds, or replicas that differ.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "tests/sim/etcd_log/store.h"

enum {
    NODES = 3,
    KEYS = 1024,
    LETTERS = 512,
    QUESTIONS = 8,
    TERMS_MAX = 4096,
    ILL_MS = 20000, /* then all is well */
    WELL_MS = 2000, /* until somebody leads */
    END_MS = 30000,
    SNAPSHOT_ENTRIES = 40,
    LOCAL_TERM = 7,
};

struct question {
    uint64_t mark; /* 0: none */
    uint32_t key;
    bool there;
};

struct node {
    unsigned number;
    struct replica replica;
    int64_t asleep_ms; /* until then */
    int64_t opens_ms;  /* 0: it is open */
    uint64_t life;
    bool wants;
    bool leaves; /* as soon as nothing is under way */
    bool leads;
    uint64_t index;
    uint8_t has[KEYS];
    uint32_t putting; /* + 1 */
    struct question questions[QUESTIONS];
    uint8_t snapshot[KEYS]; /* taken at … */
    uint64_t snapshot_index;
    uint8_t snapshot_sum[REPLICA_SUM_BYTES];
    int64_t snapshot_ms; /* its keeping begins then; 0: none is taken */
    bool keeping;
    uint8_t loading[KEYS];
};

/* A request on its way to the store, or an answer on its way back. */
struct letter {
    int64_t at_ms; /* 0: free */
    struct node *node;
    uint64_t life;
    bool back;
    struct replica_ask ask;
    struct replica_answer answer;
    struct replica_entry entries[REPLICA_READ_MAX];
    uint8_t bytes[REPLICA_READ_MAX * STORE_ENTRY_BYTES > STORE_PAGE_BYTES
                      ? REPLICA_READ_MAX *STORE_ENTRY_BYTES
                      : STORE_PAGE_BYTES];
};

struct truth {
    uint64_t term;
    uint32_t key;
};

/* What the first node's disk says of the folder. */
enum folder { COUNTS, MOVES, MOVED };

static struct world {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    int64_t stuck_ms; /* the store answers nobody until then */
    struct store store;
    struct node nodes[NODES];
    struct letter letters[LETTERS];
    size_t letters_used; /* those from here on are free */
    struct truth log[STORE_ENTRIES_MAX];
    enum folder folder;
    uint8_t folder_has[KEYS];
    uint64_t folder_term;
    int64_t home_ms;             /* the log is in the folder until then */
    uint8_t put[KEYS];           /* how often in the log */
    uint64_t acknowledged[KEYS]; /* the term in which it was; 0: not */
    unsigned leaders[TERMS_MAX]; /* node + 1 */
} w;

static struct {
    uint64_t leads, overs, loads, floors, doubles, proofs, puts, founded, left;
} seen;

__attribute__((format(printf, 1, 2), noreturn)) static void violated(const char *format, ...)
{
    va_list arguments;

    (void)printf("violated at %" PRId64 " ms: ", w.now_ms);
    va_start(arguments, format);
    (void)vprintf(format, arguments);
    va_end(arguments);
    (void)printf("\nsim_replica --seed %" PRIu64 "\n", w.seed);
    exit(1);
}

static bool ill(void)
{
    return w.now_ms < ILL_MS;
}

/* --- what a replica tells its node --- */

static void on_load(void *user, uint64_t size)
{
    (void)user;
    FLY_CHECK(size == KEYS);
}

static void on_page(void *user, uint64_t offset, struct fly_bytes data)
{
    struct node *n = user;

    memcpy(n->loading + offset, data.data, data.size);
}

static enum fly_status on_loaded(void *user, struct fly_error *error)
{
    struct node *n = user;

    (void)error;
    memcpy(n->has, n->loading, sizeof n->has);
    n->index = n->replica.floor.index;
    seen.loads++;
    return FLY_OK;
}

static void on_apply(void *user, uint64_t index, uint64_t term, struct fly_bytes data)
{
    struct node *n = user;
    const uint32_t key = fly_load_u32(data.data);
    struct truth *truth = &w.log[index];

    if (index != n->index + 1) {
        violated("node %u has entry %" PRIu64 " behind %" PRIu64, n->number, index, n->index);
    }
    if (truth->term == 0) {
        *truth = (struct truth){.term = term, .key = key};
        if (++w.put[key] > 1) {
            violated("key %u was put twice", key);
        }
    } else if (truth->term != term || truth->key != key) {
        violated("entry %" PRIu64 " changed", index);
    }
    n->index = index;
    n->has[key] = 1;
    if (n->leads && n->putting == key + 1) {
        n->putting = 0;
        w.acknowledged[key] = term;
        seen.puts++;
    }
}

static void close_node(struct node *n, int64_t pause_ms)
{
    n->life++;
    n->opens_ms = w.now_ms + pause_ms;
    n->leads = false;
}

static void on_lead(void *user, uint64_t term)
{
    struct node *n = user;

    if (term >= TERMS_MAX || w.leaders[term] != 0) {
        violated("term %" PRIu64 " has two leaders", term);
    }
    w.leaders[term] = n->number + 1;
    if (n->number == 0 && w.folder == MOVES && n->replica.last == 0) {
        close_node(n, 1); /* nothing came here: the folder still counts */
        w.folder = COUNTS;
        return;
    }
    if (w.folder != MOVED) {
        if (n->number == 0 ? term <= w.folder_term : w.folder == COUNTS && term >= w.folder_term) {
            violated("node %u leads a log that is not here, in term %" PRIu64, n->number, term);
        }
        if (n->number == 0) {
            w.folder = MOVED;
            n->index = n->replica.last;
            seen.founded++;
        }
    }
    for (uint32_t key = 0; key < KEYS; key++) {
        if (w.acknowledged[key] != 0 && w.acknowledged[key] < term && !n->has[key]) {
            violated("node %u leads without key %u", n->number, key);
        }
    }
    n->leads = true;
    seen.leads++;
}

static void on_proved(void *user, uint64_t mark)
{
    struct node *n = user;

    for (size_t i = 0; i < QUESTIONS; i++) {
        struct question *q = &n->questions[i];
        if (q->mark != 0 && q->mark <= mark) {
            if (!q->there) {
                violated("node %u denies key %u", n->number, q->key);
            }
            q->mark = 0;
            seen.proofs++;
        }
    }
}

static void on_kept(void *user)
{
    struct node *n = user;

    n->keeping = false;
    seen.floors++;
}

static void on_over(void *user, const struct fly_error *error)
{
    struct node *n = user;

    if (error->status == FLY_CANCELLED && n->number == 0 && w.folder != COUNTS) {
        w.folder = COUNTS;
        w.home_ms = ill() ? w.now_ms + (int64_t)fly_rng_below(&w.rng, 3000) : 0;
        seen.left++;
    } else if (error->status != FLY_UNAVAILABLE) {
        violated("node %u: %s", n->number, error->text);
    }
    seen.overs++;
    close_node(n, 100);
}

/* The folder goes on while nobody speaks of the store. */
static void put_in_folder(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        const uint32_t key = (uint32_t)fly_rng_below(&w.rng, KEYS);
        if (!w.folder_has[key]) {
            w.put[key]++;
            w.folder_has[key] = 1;
            w.acknowledged[key] = w.folder_term;
        }
    }
}

static void open_node(struct node *n)
{
    static const struct replica_hooks hooks = {.load = on_load,
                                               .page = on_page,
                                               .loaded = on_loaded,
                                               .apply = on_apply,
                                               .lead = on_lead,
                                               .proved = on_proved,
                                               .kept = on_kept,
                                               .over = on_over};
    uint64_t life = n->life;
    bool wants = n->wants;
    int64_t asleep_ms = n->asleep_ms;
    unsigned number = n->number;

    memset(n, 0, sizeof *n);
    n->life = life;
    n->wants = wants;
    n->asleep_ms = asleep_ms;
    n->number = number;
    replica_init(&n->replica, &hooks, n, fly_rng_next(&w.rng));
    replica_align(&n->replica, (int64_t)n->number * 337); /* clocks disagree */
    n->replica.sizes = (struct replica_sizes){.page_bytes = KEYS / 4, .kept = 20, .trim_max = 16};
    if (number == 0 && w.folder == COUNTS) {
        put_in_folder(5);
        w.folder = MOVES;
        memcpy(n->has, w.folder_has, sizeof n->has);
        replica_found(&n->replica, w.folder_term, (struct fly_bytes){w.folder_has, sizeof n->has});
    }
}

/* --- the network --- */

static struct letter *letter_new(void)
{
    for (size_t i = 0; i < LETTERS; i++) {
        if (w.letters[i].at_ms == 0) {
            w.letters_used = i < w.letters_used ? w.letters_used : i + 1;
            return &w.letters[i];
        }
    }
    violated("too many letters");
}

/* When it arrives; 0: never. */
static int64_t travel(void)
{
    int64_t at_ms = w.now_ms + 1 + (int64_t)fly_rng_below(&w.rng, 4);

    if (ill() && fly_rng_chance(&w.rng, 50)) {
        return 0;
    }
    return ill() && fly_rng_chance(&w.rng, 50) ? at_ms + (int64_t)fly_rng_below(&w.rng, 3000)
                                               : at_ms;
}

static void send_ask(struct node *n, const struct replica_ask *ask)
{
    for (int copies = ill() && fly_rng_chance(&w.rng, 100) ? 2 : 1; copies > 0; copies--) {
        struct letter *l = letter_new();
        l->at_ms = travel();
        l->node = n;
        l->life = n->life;
        l->back = false;
        l->ask = *ask;
        if (ask->data.size > 0) {
            FLY_CHECK(ask->data.size <= sizeof l->bytes);
            memcpy(l->bytes, ask->data.data, ask->data.size);
            l->ask.data.data = l->bytes;
        }
        seen.doubles += copies == 2;
    }
}

static void send_answer(struct node *n, uint64_t life, const struct replica_answer *answer)
{
    struct letter *l = letter_new();
    size_t at = 0;

    l->at_ms = travel();
    l->node = n;
    l->life = life;
    l->back = true;
    l->answer = *answer;
    l->answer.entries = l->entries;
    for (size_t i = 0; i < answer->entry_count; i++) {
        const struct fly_bytes data = answer->entries[i].data;
        memcpy(l->bytes + at, data.data, data.size);
        l->entries[i] =
            (struct replica_entry){answer->entries[i].index, {l->bytes + at, data.size}};
        at += data.size;
    }
    if (answer->page.size > 0) {
        memcpy(l->bytes, answer->page.data, answer->page.size);
        l->answer.page.data = l->bytes;
    }
}

static enum store_server server(void)
{
    const uint64_t which = ill() ? fly_rng_below(&w.rng, 100) : 100;

    return which < 3 ? STORE_FAR_BEHIND : which < 30 ? STORE_BEHIND : STORE_FRESH;
}

static void deliver(struct letter *l)
{
    struct replica_answer answer;
    struct store_room room;
    struct node *n = l->node;

    if (!l->back && w.now_ms < w.stuck_ms) {
        l->at_ms = w.stuck_ms;
        return;
    }
    if (l->back && n->asleep_ms > w.now_ms) {
        l->at_ms = n->asleep_ms;
        return;
    }
    if (!l->back) {
        const uint64_t floor = w.store.floor.index;
        store_ask(&w.store, &l->ask, server(), &answer, &room);
        if (w.store.floor.index < floor) {
            violated("the snapshot of entry %" PRIu64 " came back", w.store.floor.index);
        }
        send_answer(n, l->life, &answer);
    } else if (l->life == n->life && n->opens_ms == 0) {
        replica_answer(&n->replica, &l->answer, w.now_ms);
    }
    l->at_ms = 0;
}

/* --- clients and faults --- */

static void put_key(struct node *n)
{
    uint8_t entry[4];
    const uint32_t key = (uint32_t)fly_rng_below(&w.rng, KEYS);

    if (!n->has[key] && replica_free(&n->replica)) {
        fly_store_u32(entry, key);
        n->putting = key + 1;
        replica_append(&n->replica, entry, sizeof entry);
    }
}

static void ask_key(struct node *n)
{
    const uint32_t key = (uint32_t)fly_rng_below(&w.rng, KEYS);

    for (size_t i = 0; i < QUESTIONS && w.acknowledged[key] != 0; i++) {
        if (n->questions[i].mark == 0) {
            n->questions[i] = (struct question){
                .mark = replica_mark(&n->replica), .key = key, .there = n->has[key] != 0};
            return;
        }
    }
}

/* The folder is written while the store still has the log, and only counts when that has left. */
static void leave(struct node *n)
{
    if (replica_free(&n->replica) && !n->keeping) {
        memcpy(w.folder_has, n->has, sizeof n->has);
        w.folder_term = n->replica.lead.term + 1;
        n->leads = n->leaves = false;
        replica_leave(&n->replica);
    }
}

/* The picture is taken at one moment and kept from a later one on. */
static void keep_snapshot(struct node *n)
{
    if (n->snapshot_ms == 0 && !n->keeping &&
        n->index >= n->replica.floor.index + SNAPSHOT_ENTRIES) {
        memcpy(n->snapshot, n->has, sizeof n->snapshot);
        memcpy(n->snapshot_sum, n->replica.sum, sizeof n->snapshot_sum);
        n->snapshot_index = n->index;
        n->snapshot_ms = w.now_ms + 1 + (int64_t)fly_rng_below(&w.rng, 50);
    } else if (n->snapshot_ms != 0 && w.now_ms >= n->snapshot_ms) {
        n->snapshot_ms = 0;
        n->keeping = true;
        replica_keep(&n->replica, n->snapshot_index, n->snapshot_sum,
                     (struct fly_bytes){n->snapshot, sizeof n->snapshot});
    }
}

static void faults(struct node *n)
{
    if (fly_rng_chance(&w.rng, 1) && fly_rng_chance(&w.rng, 500)) {
        n->asleep_ms = w.now_ms + (int64_t)fly_rng_below(&w.rng, 4000);
    } else if (fly_rng_chance(&w.rng, 1) && fly_rng_chance(&w.rng, 200)) {
        close_node(n, (int64_t)fly_rng_below(&w.rng, 1000) + 1);
    }
    if (fly_rng_chance(&w.rng, 2)) {
        n->wants = fly_rng_chance(&w.rng, 500);
    }
    if (n->number == 0 && fly_rng_chance(&w.rng, 1) && fly_rng_chance(&w.rng, 300)) {
        n->leaves = true;
    }
    if (fly_rng_chance(&w.rng, 1) && fly_rng_chance(&w.rng, 100)) {
        w.stuck_ms = w.now_ms + (int64_t)fly_rng_below(&w.rng, 2000);
    }
    if (fly_rng_chance(&w.rng, 5)) {
        w.store.old_lead = w.store.lead;
        w.store.old_last = w.store.last;
    }
}

static void step(struct node *n)
{
    struct replica_ask ask;

    if (n->opens_ms != 0 && w.now_ms >= n->opens_ms && (n->number != 0 || w.now_ms >= w.home_ms)) {
        open_node(n);
    }
    if (ill()) {
        faults(n);
    } else {
        n->wants = n->number == 0;
    }
    if (n->opens_ms != 0 || w.now_ms < n->asleep_ms) {
        return;
    }
    /* a log without anything in it is only led where it may begin */
    replica_want(&n->replica, n->wants && (n->number == 0 || n->replica.last > 0));
    if (w.now_ms % 500 == 0 && n->index < w.store.last) { /* the leader's events tell of it */
        replica_look(&n->replica);
    }
    if (n->leads && n->leaves) {
        leave(n);
    } else if (n->leads && w.now_ms < END_MS - WELL_MS) {
        put_key(n);
        ask_key(n);
    }
    if (replica_may_keep(&n->replica) && w.now_ms < END_MS - WELL_MS) {
        keep_snapshot(n);
    }
    while (replica_next(&n->replica, w.now_ms, &ask)) {
        send_ask(n, &ask);
    }
}

/* --- a run --- */

static void check_end(void)
{
    for (unsigned i = 0; i < NODES; i++) {
        const struct node *n = &w.nodes[i];
        if (n->opens_ms != 0 || n->index != w.store.last ||
            memcmp(n->has, w.nodes[0].has, sizeof n->has) != 0) {
            violated("node %u ends at entry %" PRIu64 " of %" PRIu64, i, n->index, w.store.last);
        }
    }
    for (size_t i = 0; i < STORE_PAGES_MAX; i++) {
        const struct store_page *page = &w.store.pages[i];
        if (page->index != 0 && page->index < w.store.floor.index) {
            violated("a page of the old snapshot %" PRIu64 " is left", page->index);
        }
    }
}

static void run(uint64_t seed)
{
    memset(&w, 0, sizeof w);
    w.seed = seed;
    w.now_ms = 1;
    fly_rng_seed(&w.rng, seed);
    w.folder = seed % 2 == 0 ? COUNTS : MOVED;
    w.folder_term = LOCAL_TERM;
    for (unsigned i = 0; i < NODES; i++) {
        w.nodes[i].number = i;
        open_node(&w.nodes[i]);
    }
    for (; w.now_ms < END_MS; w.now_ms++) {
        while (w.letters_used > 0 && w.letters[w.letters_used - 1].at_ms == 0) {
            w.letters_used--;
        }
        for (size_t i = 0; i < w.letters_used; i++) {
            if (w.letters[i].at_ms == w.now_ms) {
                deliver(&w.letters[i]);
            }
        }
        for (unsigned i = 0; i < NODES; i++) {
            step(&w.nodes[i]);
        }
        if (w.now_ms == ILL_MS + 4000 + WELL_MS && !w.nodes[0].leads) {
            violated("nobody leads");
        }
    }
    check_end();
}

int main(int argc, char **argv)
{
    uint64_t seed = 1;
    uint64_t seeds = 1;
    bool cover = false;

    for (int i = 1; i < argc; i++) {
        cover = cover || strcmp(argv[i], "--cover") == 0;
        if (i + 1 < argc && strcmp(argv[i], "--seed") == 0) {
            seed = strtoull(argv[i + 1], NULL, 10);
        } else if (i + 1 < argc && strcmp(argv[i], "--seeds") == 0) {
            seeds = strtoull(argv[i + 1], NULL, 10);
        }
    }
    for (uint64_t i = 0; i < seeds; i++) {
        run(seed + i);
    }
    (void)printf("%" PRIu64 " seeds: %" PRIu64 " puts, %" PRIu64 " proofs, %" PRIu64
                 " leaders, %" PRIu64 " founded, %" PRIu64 " ends, %" PRIu64 " snapshots, %" PRIu64
                 " loaded, %" PRIu64 " left, %" PRIu64 " doubled requests\n",
                 seeds, seen.puts, seen.proofs, seen.leads, seen.founded, seen.overs, seen.floors,
                 seen.loads, seen.left, seen.doubles);
    if (cover && (seen.founded == 0 || seen.left == 0 || seen.puts == 0 || seen.proofs == 0 ||
                  seen.overs == 0 || seen.loads == 0 || seen.floors == 0 || seen.doubles == 0)) {
        (void)printf("violated: something never happened\n");
        return 1;
    }
    return 0;
}
