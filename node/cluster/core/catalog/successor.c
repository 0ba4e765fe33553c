#include "node/cluster/core/catalog/successor.h"

#include "proto/model/key.h"

/* The record's count if it lacks the slice. */
static uint32_t index_of(const struct successor_record *r, uint32_t tag)
{
    uint32_t i = 0;

    while (i < r->count && r->slices[i].tag != tag) {
        i++;
    }
    return i;
}

bool successor_is_lost(const struct successor *s, uint32_t tag)
{
    bool forgotten = false;

    return seen_find(s->seen, tag, NULL, NULL, &forgotten) && forgotten;
}

static bool is_retired(const struct successor *s, uint32_t tag)
{
    for (uint32_t i = 0; i < s->retired_count; i++) {
        if (s->retired[i] == tag) {
            return true;
        }
    }
    return false;
}

bool successor_has_peer(const struct successor *s, uint32_t tag)
{
    return !successor_is_lost(s, tag) && !is_retired(s, tag);
}

bool successor_note_retired(struct successor *s, uint32_t tag)
{
    if (is_retired(s, tag) || s->retired_count == SUCCESSOR_SLICES_MAX) {
        return false;
    }
    s->retired[s->retired_count++] = tag;
    return true;
}

void successor_note(struct successor *s, uint32_t tag, bool has_succeeded)
{
    struct successor_record *r = &s->known;
    const uint32_t i = index_of(r, tag);

    if (tag == 0 || tag > FLY_TAG_MAX || tag == s->first || i == SUCCESSOR_SLICES_MAX ||
        (i < r->count && (r->slices[i].has_succeeded || !has_succeeded))) {
        return;
    }
    r->slices[i] = (struct successor_slice){.tag = tag, .has_succeeded = has_succeeded};
    r->count += i == r->count;
    r->version++;
    /* A vote says that its peer knows of the loss of all earlier homes, and this may be another. */
    for (uint32_t k = 0; k < r->count; k++) {
        r->slices[k].agrees = false;
    }
}

/* Counts the homes that are not known to be lost. If there are two, a declaration is on its way. */
static uint32_t count_homes(const struct successor *s, const struct successor_record *r,
                            uint32_t *home)
{
    uint32_t count = successor_is_lost(s, s->first) ? 0 : 1;

    *home = s->first;
    for (uint32_t i = 0; i < r->count; i++) {
        if (r->slices[i].has_succeeded && !successor_is_lost(s, r->slices[i].tag)) {
            *home = r->slices[i].tag;
            count++;
        }
    }
    return count;
}

uint32_t successor_home(const struct successor *s)
{
    uint32_t home = 0;

    if (count_homes(s, &s->known, &home) != 1) {
        return 0;
    }
    /* A crash could still undo this node's own decision. Other nodes tell only stored ones. */
    if (home == s->own && count_homes(s, &s->stored, &home) != 1) {
        return 0;
    }
    return home;
}

static uint32_t candidate_of(const struct successor *s, const struct successor_record *r)
{
    uint32_t home = 0;
    uint32_t lowest = 0;

    if (count_homes(s, r, &home) > 0 || r->count == SUCCESSOR_SLICES_MAX) {
        return 0;
    }
    for (uint32_t i = 0; i < r->count; i++) {
        const uint32_t tag = r->slices[i].tag;
        if (successor_has_peer(s, tag) && (lowest == 0 || tag < lowest)) {
            lowest = tag;
        }
    }
    return lowest;
}

uint32_t successor_candidate(const struct successor *s)
{
    return candidate_of(s, &s->known);
}

uint32_t successor_vote(const struct successor *s)
{
    return s->stored.version == s->known.version ? candidate_of(s, &s->stored) : 0;
}

void successor_take_vote(struct successor *s, uint32_t from, uint32_t vote)
{
    const uint32_t i = index_of(&s->known, from);

    if (i < s->known.count) {
        s->known.slices[i].agrees = vote != 0 && vote == s->own;
    }
}

bool successor_awaits(const struct successor *s, const struct successor_slice *slice)
{
    return slice->tag != s->own && !slice->agrees && successor_has_peer(s, slice->tag);
}

void successor_decide(struct successor *s)
{
    if (s->own == 0 || successor_candidate(s) != s->own) {
        return;
    }
    for (uint32_t i = 0; i < s->known.count; i++) {
        if (successor_awaits(s, &s->known.slices[i])) {
            return;
        }
    }
    successor_note(s, s->own, true);
}
