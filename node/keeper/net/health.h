/*
 * health - asks a VM again and again whether it is well: by a connection, or by an HTTP request.
 * Often until it is, so that a start is noticed at once; every 5 s then. Shell.
 */
#ifndef FLY_KEEPER_HEALTH_H
#define FLY_KEEPER_HEALTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/keeper/base/loop.h"
#include "node/keeper/net/inside.h"

enum {
    /* Until it is well, each pause is this part of the time since its start: that is how late a
     * start is noticed at most. */
    HEALTH_PART = 16,
    HEALTH_PART_HEARD = 4, /* when something listens: it may log each question */
    HEALTH_EVERY_MS = 5000,
    HEALTH_START_MS = 5000,  /* until then, that nobody answers yet is no news */
    HEALTH_OTHERS_MS = 2000, /* so long it may come to its own port */
    HEALTH_FAILS = 3,        /* in a row, until one that was well is not */
    HEALTH_WORDS_SIZE = 160,
    HEALTH_ANSWER_MAX = 1 << 20, /* enough is read then */
};

struct health {
    struct loop *loop;
    const struct inside *inside;
    uint16_t port;
    /* "tcp", or a path for HTTP; "any": tcp, and while nothing answers there, another port that
     * speaks HTTP. Borrowed. */
    const char *how;
    /* `words`: why it is not well. Only when there is something new to say. */
    void (*told)(struct health *health, bool well, const char *words);

    bool well;
    uint16_t answers; /* the port that did last; 0: none has */
    uint16_t asked;   /* now */
    uint32_t fails;
    int64_t since_ms;
    int64_t part;                  /* of the time since then */
    char words[HEALTH_WORDS_SIZE]; /* told last */
    size_t size;                   /* of the answer so far */
    char head[64];                 /* its beginning */
    struct dial dial;
    struct loop_watch answer;
    struct loop_timer timer;
};

/* The first five members are set. */
void health_start(struct health *health);
void health_stop(struct health *health);

#endif
