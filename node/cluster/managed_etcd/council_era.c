#include "node/cluster/managed_etcd/council_era.h"

enum { ERA_MAX = 255 };
enum { MARKS = 1 << 16, TERMS_OF_MARK = 1000000, NUMBERS_OF_MARK = 512 };

#define TERMS_OF_ERA ((uint64_t)MARKS * TERMS_OF_MARK)

/* --- a new era --- */

/* A peer that follows this successor knows that all earlier founders are lost, and takes no seat
 * from them. Its answer therefore stays true. */
enum council_finding council_seek_store(const struct council_copy *copies, size_t count,
                                        uint32_t successor)
{
    enum council_finding finding = COUNCIL_NO_STORE;

    for (size_t i = 0; i < count; i++) {
        if (copies[i].seat != 0 || copies[i].shares) {
            return COUNCIL_STORE_MAY_EXIST;
        }
        if (!copies[i].answered || copies[i].key_home != successor) {
            finding = COUNCIL_CANNOT_TELL;
        }
    }
    return finding;
}

uint32_t council_first_seat(const struct council_copy *copies, size_t count, uint32_t founders)
{
    uint32_t era = founders;

    for (size_t i = 0; i < count; i++) {
        era = copies[i].era > era ? copies[i].era : era;
        era = council_era(copies[i].seat) > era ? council_era(copies[i].seat) : era;
    }
    return era < ERA_MAX ? (era + 1) << COUNCIL_ERA_SHIFT | 1 : 0;
}

/* Of two peers whose rescues have failed, the one with the earlier era was tried longer ago. */
static bool is_newer(const struct council_copy *a, const struct council_copy *b)
{
    if (a->doubtful != b->doubtful) {
        return b->doubtful;
    }
    if (council_era(a->seat) != council_era(b->seat)) {
        return (council_era(a->seat) > council_era(b->seat)) != a->doubtful;
    }
    if (a->superseded != b->superseded) {
        return b->superseded;
    }
    if (a->learner != b->learner) {
        return b->learner;
    }
    return a->revision != b->revision ? a->revision > b->revision : a->slice < b->slice;
}

size_t council_newest_copy(const struct council_copy *copies, size_t count)
{
    size_t best = count;

    for (size_t i = 0; i < count; i++) {
        if (copies[i].revision != 0 && (best == count || is_newer(&copies[i], &copies[best]))) {
            best = i;
        }
    }
    return best;
}

/* Of two failing peers, the one with the earlier era was tried longer ago. */
static bool is_better_heir(const struct council_copy *a, const struct council_copy *b)
{
    if (a->doubtful != b->doubtful) {
        return b->doubtful;
    }
    if (a->doubtful && council_era(a->seat) != council_era(b->seat)) {
        return council_era(a->seat) < council_era(b->seat);
    }
    return a->slice < b->slice;
}

size_t council_empty_heir(const struct council_copy *copies, size_t count)
{
    size_t heir = count;

    for (size_t i = 0; i < count; i++) {
        if (copies[i].may_sit && (heir == count || is_better_heir(&copies[i], &copies[heir]))) {
            heir = i;
        }
    }
    return heir;
}

bool council_all_local(const struct council_copy *copies, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!copies[i].answered || copies[i].shares) {
            return false;
        }
    }
    return true;
}

bool council_may_use(uint32_t era, uint32_t seat, bool knows_members)
{
    return knows_members && council_era(seat) == era;
}

uint64_t council_term_floor(uint32_t era)
{
    return era > 1 ? (uint64_t)(era - 1) * TERMS_OF_ERA : 0;
}

bool council_has_heard(size_t unheard, bool has_witness, int64_t age_ms)
{
    return unheard == 0 || has_witness || age_ms >= COUNCIL_HEARING_MS;
}

/* --- two stores --- */

void council_note_asked(struct council_asked *asked, uint16_t mark, int64_t now_ms)
{
    asked->marks[asked->next] = mark;
    asked->until_ms[asked->next] = now_ms + COUNCIL_ASKED_MS;
    asked->next = (asked->next + 1) % COUNCIL_ASKED_MAX;
}

static uint16_t drawn_mark(struct council_store store)
{
    return store.mark % COUNCIL_RAISED;
}

static bool is_raised(struct council_store store)
{
    return store.mark >= COUNCIL_RAISED;
}

bool council_was_asked(const struct council_asked *asked, struct council_store store,
                       int64_t now_ms)
{
    for (size_t i = 0; i < COUNCIL_ASKED_MAX && store.mark != 0; i++) {
        if (asked->marks[i] == drawn_mark(store) && now_ms < asked->until_ms[i]) {
            return true;
        }
    }
    return false;
}

uint32_t council_rank(struct council_store store)
{
    return store.era * MARKS + store.mark;
}

struct council_store council_store_of_rank(uint32_t rank)
{
    return (struct council_store){.era = rank / MARKS, .mark = (uint16_t)(rank % MARKS)};
}

bool council_is_same(struct council_store a, struct council_store b)
{
    return a.era == b.era && (drawn_mark(a) == drawn_mark(b) || a.mark == 0 || b.mark == 0);
}

bool council_is_rival(struct council_store a, struct council_store b)
{
    return a.era == b.era && !council_is_same(a, b);
}

uint64_t council_store_term_floor(struct council_store store)
{
    return council_term_floor(store.era) + (uint64_t)store.mark * TERMS_OF_MARK;
}

/* Two rescues in a row skip more than any single one. */
uint32_t council_skip(struct council_store store)
{
    return store.mark != 0 ? (MARKS + (uint32_t)store.mark) * NUMBERS_OF_MARK : 0;
}

/* The whole skip once more would pass what a later rescue from a copy before the rise reaches. */
struct council_rise council_rise_of(struct council_store store)
{
    const struct council_store drawn = {.era = store.era, .mark = drawn_mark(store)};

    return (struct council_rise){.from_term = council_store_term_floor(drawn),
                                 .skip = council_skip(store) - council_skip(drawn)};
}

static struct council_store higher(struct council_store a, struct council_store b)
{
    return council_rank(b) > council_rank(a) ? b : a;
}

static void note_highest(struct council_store *highest, bool *has_rival, struct council_store store)
{
    *has_rival = store.era <= highest->era && (*has_rival || council_is_rival(*highest, store));
    *highest = higher(*highest, store);
}

/* Only a proven store rises. */
void council_note_store(struct council_stores *all, struct council_store store, bool is_proven)
{
    note_highest(&all->highest, &all->has_rival, store);
    if (is_proven || is_raised(store)) {
        note_highest(&all->proven, &all->has_proven_rival, store);
    }
}

bool council_is_disputed(const struct council_stores *all)
{
    return all->has_rival && (all->has_proven_rival || !council_is_same(all->proven, all->highest));
}

struct council_store council_followed(const struct council_stores *all, struct council_store had)
{
    return council_is_disputed(all) && had.era == all->highest.era && had.mark != 0 ? had
                                                                                    : all->highest;
}

static struct council_stores with_own(const struct council_stores *all,
                                      const struct council_user *own)
{
    struct council_stores known = *all;

    council_note_store(&known, own->store, own->is_proven);
    return known;
}

/* A peer takes the others' word. Time beside a rival does not count, or the first store to reach
 * it would win. */
bool council_is_proven(const struct council_stores *all, const struct council_user *own,
                       int64_t served_ms)
{
    const struct council_stores known = with_own(all, own);

    return own->is_proven ||
           (own->store.mark != 0 && own->store.era == known.highest.era &&
            (council_is_same(known.proven, own->store) ||
             (own->has_heard && !known.has_rival && served_ms >= COUNCIL_PROVEN_MS)));
}

/* The higher store cannot simply yield to a proven lower one: nodes may have seen its higher terms
 * and numbers. */
struct council_store council_next_store(const struct council_stores *all,
                                        const struct council_user *own)
{
    const struct council_stores known = with_own(all, own);

    /* A peer that it has not heard yet may call either store proven. */
    if (known.has_rival && own->store.era == known.highest.era && !own->has_heard) {
        return own->store;
    }
    if (!council_is_disputed(&known)) {
        return known.highest;
    }
    const bool rises =
        own->is_proven && own->store.era == known.highest.era && !known.has_proven_rival;
    return (struct council_store){.era = own->store.era,
                                  .mark = own->store.mark | (rises ? COUNCIL_RAISED : 0)};
}
