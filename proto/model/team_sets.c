#include "proto/model/team_sets.h"

#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/fnv.h"
#include "proto/base/index.h"
#include "proto/model/teams.h"

struct set {
    uint32_t machines; /* 0: free */
    uint32_t next_free;
    char labels[FLY_MACHINE_LABELS_SIZE]; /* only the teams */
};

struct team_sets {
    uint64_t *signatures; /* by set: a bit for each of its teams, so that a scan skips most sets */
    struct set *sets;     /* the first is unused */
    uint32_t *set_of;     /* by machine */
    uint32_t *found;
    struct index by_labels;
    uint32_t count;
    uint32_t last; /* the highest that was ever used */
    uint32_t free; /* 0: none */
    /* A search asks once for each region of each slice. Empty: `found` is outdated. */
    char found_for[FLY_TEAMS_SIZE];
    uint32_t found_count;
};

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

size_t team_sets_size(uint32_t machines_max)
{
    const size_t count = (size_t)machines_max + 1;

    return aligned(sizeof(struct team_sets)) + aligned(count * sizeof(uint64_t)) +
           aligned(count * sizeof(struct set)) + 2 * aligned(count * sizeof(uint32_t)) +
           aligned(index_size(machines_max + 1));
}

static void *take(uint8_t **memory, size_t size)
{
    void *taken = *memory;

    *memory += aligned(size);
    return taken;
}

struct team_sets *team_sets_init(void *memory, uint32_t machines_max)
{
    const size_t count = (size_t)machines_max + 1;
    uint8_t *rest = memory;
    struct team_sets *s = take(&rest, sizeof *s);

    s->signatures = take(&rest, count * sizeof(uint64_t));
    s->sets = take(&rest, count * sizeof(struct set));
    s->set_of = take(&rest, count * sizeof(uint32_t));
    s->found = take(&rest, count * sizeof(uint32_t));
    index_init(&s->by_labels, rest, machines_max + 1);
    return s;
}

/* Equal for a list of teams and for their labels. */
static uint64_t signature_of(const char *list)
{
    uint64_t signature = 0;

    while (*list != '\0') {
        uint64_t hash = 0;
        for (list += *list == TEAM_SIGN; *list != '\0' && *list != ','; list++) {
            hash = (hash + (uint8_t)*list) * UINT64_C(0x9e3779b97f4a7c15);
        }
        signature |= UINT64_C(1) << (hash >> 58);
        list += *list == ',';
    }
    return signature;
}

static uint32_t hash_of(const char *labels)
{
    return fly_fnv32_text(FLY_FNV32_BASIS, labels);
}

static uint32_t take_set(struct team_sets *s, const char *labels)
{
    struct index_cursor at = index_search(&s->by_labels, hash_of(labels));
    uint32_t set = 0;

    while ((set = index_next(&s->by_labels, &at)) != UINT32_MAX) {
        if (strcmp(s->sets[set].labels, labels) == 0) {
            s->sets[set].machines++;
            return set;
        }
    }
    set = s->free != 0 ? s->free : ++s->last;
    s->free = s->sets[set].next_free;
    s->sets[set] = (struct set){.machines = 1};
    (void)fly_copy_string(s->sets[set].labels, sizeof s->sets[set].labels, labels);
    s->signatures[set] = signature_of(labels);
    index_add(&s->by_labels, hash_of(labels), set);
    s->count++;
    s->found_for[0] = '\0';
    return set;
}

static void release_set(struct team_sets *s, uint32_t set)
{
    if (set != 0 && --s->sets[set].machines == 0) {
        index_drop(&s->by_labels, hash_of(s->sets[set].labels), set);
        s->signatures[set] = 0;
        s->sets[set].next_free = s->free;
        s->free = set;
        s->count--;
        s->found_for[0] = '\0';
    }
}

uint32_t team_sets_put(struct team_sets *s, uint32_t machine, const char *labels)
{
    const uint32_t before = s->set_of[machine];
    char teams[FLY_MACHINE_LABELS_SIZE];

    if (before == 0 && !labels_have_teams(labels)) {
        return 0;
    }
    const size_t size = (size_t)(labels_without_teams(labels) - labels);
    memcpy(teams, labels, size);
    teams[size - (size > 0 && labels[size - 1] == ',')] = '\0';
    if (before == 0 || strcmp(s->sets[before].labels, teams) != 0) {
        release_set(s, before);
        s->set_of[machine] = size > 0 ? take_set(s, teams) : 0;
    }
    return s->set_of[machine];
}

bool team_sets_any(const struct team_sets *s)
{
    return s->count > 0;
}

struct rooms_sections team_sets_admitting(struct team_sets *s, const char *teams)
{
    if (teams == NULL || teams[0] == '\0') {
        return (struct rooms_sections){.count = 0};
    }
    if (strcmp(s->found_for, teams) != 0) {
        const uint64_t wanted = strcmp(teams, TEAMS_ALL) == 0 ? UINT64_MAX : signature_of(teams);
        s->found_count = 0;
        for (uint32_t set = 1; set <= s->last; set++) {
            if ((s->signatures[set] & wanted) != 0 && teams_admit(s->sets[set].labels, teams)) {
                s->found[s->found_count++] = set;
            }
        }
        (void)fly_copy_string(s->found_for, sizeof s->found_for, teams);
    }
    return (struct rooms_sections){s->found, s->found_count};
}
