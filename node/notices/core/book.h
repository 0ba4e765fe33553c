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
    NOTICES_MAX = 4096,
    NOTICE_KEPT_MS = 86400000,
    NOTICE_WAITED_MIN_MS = 1000, /* a shorter wait is part of the launch */
    NOTICE_BUCKETS = 4096,
    NOTICE_ID_SIZE = 48,
    NOTICE_TEXT_SIZE = 640,
};

/* Values equal fly.v1.NoticeKind. */
enum notice_kind { NOTICE_VOID, NOTICE_TURN, NOTICE_BOOKING, NOTICE_ENDING, NOTICE_ENDED };

/* A reservation, as far as notices name it. */
struct noticed {
    uint64_t vm;
    int64_t started_ms;
    int64_t ends_ms; /* 0: never */
    bool held;
    char owner[EVENT_NAME_SIZE];
    char name[EVENT_NAME_SIZE];
    char machine[EVENT_NAME_SIZE];
};

struct notice {
    enum notice_kind kind; /* VOID: it has become untrue */
    int64_t time_ms;
    struct noticed of;
    char by[EVENT_NAME_SIZE];
    char reason[FLY_NOTE_SIZE];
};

/* All zero: empty. */
struct notice_book {
    uint64_t count;         /* of all notices so far, which are numbered from 0 */
    struct notice *notices; /* the last NOTICES_MAX */
    struct watched_end *ends[NOTICE_BUCKETS];
    size_t end_count;
    int64_t due_ms; /* with `ends`: none of them needs a notice earlier */
};

void notice_book_clear(struct notice_book *b);
void notice_book_take_event(struct notice_book *b, const struct event *e);
/* A reservation that runs now. */
void notice_book_watch(struct notice_book *b, const struct noticed *reservation);
/* Forgets the running reservations of a slice. */
void notice_book_drop_slice(struct notice_book *b, uint32_t tag);
/* Adds the notices of the ends that have come near. */
void notice_book_pass_time(struct notice_book *b, int64_t now_ms);

static inline uint64_t notice_book_first(const struct notice_book *b)
{
    return b->count > NOTICES_MAX ? b->count - NOTICES_MAX : 0;
}

/* NULL: that notice is void or too old. `number` is from notice_book_first to before `count`. */
const struct notice *notice_book_at(const struct notice_book *b, uint64_t number, int64_t now_ms);

/* "turn", "booking", "ending" or "ended" */
const char *notice_kind_name(enum notice_kind kind);
void notice_id(const struct notice *n, char out[static NOTICE_ID_SIZE]);
void notice_text(const struct notice *n, char out[static NOTICE_TEXT_SIZE]);

#endif
