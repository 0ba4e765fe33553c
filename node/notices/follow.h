/* follow - feeds the book with every slice's events, and first with its running reservations. */
#ifndef FLY_NODE_NOTICES_FOLLOW_H
#define FLY_NODE_NOTICES_FOLLOW_H

#include "node/notices/core/book.h"
#include "node/server/handler.h"

struct followed_slice {
    uint64_t resets; /* of its stream */
    uint64_t first;  /* the events from here to before `next` are in the book */
    uint64_t next;
    bool is_listed;
    bool is_asking;
    bool is_dropped;
    int64_t retry_ms;
};

/* All zero, apart from `front`: it knows nothing yet. */
struct notice_follower {
    struct front *front;
    struct notice_book book;
    struct followed_slice slices[STREAMS_MAX]; /* in the order of the streams */
    int64_t retry_ms;                          /* 0: no list is missing */
};

void notices_follow(struct notice_follower *follower, struct owner_now now);

/* This node's book, which is empty unless it is an edge or holds the cluster's keys. */
const struct notice_book *notices_book(const struct front *f);

#endif
