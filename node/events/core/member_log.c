#include "node/events/core/member_log.h"

#include <string.h>

#include "proto/base/check.h"

/* Gossip mostly keeps its order, so the search begins at the member's place in the other list. */
static const struct member_entry *find(const struct member_entry *members, uint32_t count,
                                       const struct node_id *id, uint32_t likely)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct member_entry *m = &members[(likely + i) % count];
        if (node_id_equal(&m->id, id)) {
            return m;
        }
    }
    return NULL;
}

static bool is_gone(const struct member_entry *m)
{
    return m->life == MEMBER_IS_DEAD || m->life == MEMBER_HAS_LEFT;
}

static struct member_change *add(struct member_log *log, Fly__V1__MemberEventType type,
                                 const struct member_entry *m, int64_t time_ms)
{
    struct member_change *change = &log->changes[log->next++ % MEMBER_LOG_CHANGES_MAX];

    *change = (struct member_change){.type = type, .time_ms = time_ms, .member = *m};
    return change;
}

void member_log_update(struct member_log *log, const struct member_entry *members, uint32_t count,
                       int64_t time_ms)
{
    static const Fly__V1__MemberEventType types[] = {[MEMBER_IS_ALIVE] = MEMBER_EVENT(RETURNED),
                                                     [MEMBER_IS_SUSPECT] = MEMBER_EVENT(SUSPECTED),
                                                     [MEMBER_IS_DEAD] = MEMBER_EVENT(DIED),
                                                     [MEMBER_HAS_LEFT] = MEMBER_EVENT(LEFT)};

    FLY_CHECK(members != NULL && count <= MEMBER_LOG_MEMBERS_MAX);
    for (uint32_t i = 0; i < log->count; i++) {
        if (find(members, count, &log->members[i].id, i) == NULL) {
            add(log, MEMBER_EVENT(REMOVED), &log->members[i], time_ms);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct member_entry *m = &members[i];
        const struct member_entry *was = find(log->members, log->count, &m->id, i);
        if (was == NULL && m->life == MEMBER_IS_ALIVE) {
            add(log, MEMBER_EVENT(JOINED), m, time_ms);
        } else if (was == NULL || was->life != m->life || was->generation != m->generation) {
            add(log, types[m->life], m, time_ms)->is_turn =
                was != NULL && is_gone(was) != is_gone(m);
        }
    }
    memcpy(log->members, members, count * sizeof *members);
    log->count = count;
}

bool member_log_reaches(const struct member_log *log, uint64_t number)
{
    return number <= log->next && log->next - number <= MEMBER_LOG_CHANGES_MAX;
}

const struct member_change *member_log_at(const struct member_log *log, uint64_t number)
{
    FLY_CHECK(number < log->next && member_log_reaches(log, number));
    return &log->changes[number % MEMBER_LOG_CHANGES_MAX];
}
