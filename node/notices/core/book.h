/*
 * book - derives the notices for the owners of reservations from the slices' events.
 *
 * Every node that reads the same events finds the same notices, so nothing is stored or replicated.
 * Times are on the cluster's wall clock.
 */
#ifndef FLY_NODE_NOTICES_CORE_BOOK_H
#define FLY_NODE_NOTICES_CORE_BOOK_H

#include "proto/events/event.h"

enum {
    NOTICES_MAX = 16384,
    NOTICE_KEPT_MS = 86400000,
    NOTICE_WAITED_MIN_MS = 1000, /* a shorter wait is part of the launch */
    NOTICE_BUCKETS = 4096,
};

/* Values equal fly.v1.NoticeKind. */
enum notice_kind {
    NOTICE_TURN = 1,
    NOTICE_BOOKING,
    NOTICE_ENDING,
    NOTICE_ENDED,
    NOTICE_SHORTENED, /* from here on, one VM can have several of a kind */
    NOTICE_CORDONED,
    NOTICE_DOWN,
    NOTICE_MISSED,
    NOTICE_MOVED,
};

/* A reservation or a booking, as far as notices name it. */
struct noticed {
    uint64_t vm;
    int64_t booked_ms; /* the start of a booking that has not started; otherwise 0 */
    int64_t started_ms;
    int64_t ends_ms; /* 0: never */
    bool held;
    bool maintenance;
    char owner[EVENT_NAME_SIZE];
    char name[EVENT_NAME_SIZE];
    char machine[EVENT_NAME_SIZE];
};

struct notice {
    enum notice_kind kind;
    bool is_withdrawn; /* it has become untrue */
    bool stands;       /* it warns of a booking that still exists, so it does not expire */
    bool is_taken;     /* NOTICE_ENDED: by a hand-over */
    uint64_t earlier;  /* the number + 1 of the notice before it in its bucket */
    uint64_t seq;      /* of its event, if one VM can have several of its kind; otherwise 0 */
    int64_t time_ms;
    struct noticed of;
    char by[EVENT_NAME_SIZE];
    char reason[FLY_NOTE_SIZE];
};

/* All zero: empty. */
struct notice_book {
    uint64_t count;                  /* of all notices so far, which are numbered from 0 */
    struct notice *notices;          /* the last NOTICES_MAX */
    uint64_t latest[NOTICE_BUCKETS]; /* by VM: a number + 1 */
    struct watched_booking *bookings[NOTICE_BUCKETS]; /* by machine */
    struct watched_end *ends[NOTICE_BUCKETS];
    size_t end_count;
    int64_t due_ms; /* with `ends`: none of them needs a notice earlier */
};

void notice_book_clear(struct notice_book *b);
void notice_book_take_event(struct notice_book *b, const struct event *e);
/* A reservation that runs now. */
void notice_book_watch(struct notice_book *b, const struct noticed *reservation);
/* A booking that has waited for its start since the event `seq`. */
void notice_book_watch_booking(struct notice_book *b, const struct noticed *booking, uint64_t seq);
/* Forgets the running reservations and the bookings of a slice. */
void notice_book_drop_slice(struct notice_book *b, uint32_t tag);
/* Adds the notices of the ends that have come near. */
void notice_book_pass_time(struct notice_book *b, int64_t now_ms);

static inline uint64_t notice_book_first(const struct notice_book *b)
{
    return b->count > NOTICES_MAX ? b->count - NOTICES_MAX : 0;
}

/* NULL: that notice is withdrawn, too old or gone. `number` is below `count`. */
const struct notice *notice_book_at(const struct notice_book *b, uint64_t number, int64_t now_ms);

#endif
