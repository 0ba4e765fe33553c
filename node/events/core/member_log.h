/*
 * member_log - turns successive lists of the members into numbered changes.
 *
 * Gossip has no log, so each edge numbers the changes that it sees. A watcher that is too far
 * behind, or that comes from another edge, gets the whole list again. The module does no I/O.
 */
#ifndef FLY_NODE_EVENTS_CORE_MEMBER_LOG_H
#define FLY_NODE_EVENTS_CORE_MEMBER_LOG_H

#include "fly/v1/edge.pb-c.h"
#include "proto/auth/credential.h"

enum { MEMBER_LOG_MEMBERS_MAX = 1024, MEMBER_LOG_CHANGES_MAX = 1024, MEMBER_LOG_URL_SIZE = 96 };

#define MEMBER_EVENT(name) FLY__V1__MEMBER_EVENT_TYPE__MEMBER_EVENT_##name

enum member_life { MEMBER_IS_ALIVE = 1, MEMBER_IS_SUSPECT, MEMBER_IS_DEAD, MEMBER_HAS_LEFT };

struct member_entry {
    struct node_id id;
    char name[NODE_NAME_SIZE];
    char rpc[MEMBER_LOG_URL_SIZE];
    uint32_t roles;
    uint32_t generation; /* grows with each start of the node */
    enum member_life life;
};

struct member_change {
    Fly__V1__MemberEventType type;
    int64_t time_ms;
    struct member_entry member;
    bool is_turn; /* this node has seen it go or come back, and not only found it so */
};

/* Starts zeroed. */
struct member_log {
    uint32_t count;
    struct member_entry members[MEMBER_LOG_MEMBERS_MAX];
    uint64_t next; /* the number of the next change */
    struct member_change changes[MEMBER_LOG_CHANGES_MAX];
};

void member_log_update(struct member_log *log, const struct member_entry *members, uint32_t count,
                       int64_t time_ms);
/* Whether the log has every change from this number on. */
bool member_log_reaches(const struct member_log *log, uint64_t number);
const struct member_change *member_log_at(const struct member_log *log, uint64_t number);

#endif
