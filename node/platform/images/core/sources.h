/*
 * sources - where a host gets the layers from that it lacks: from another host that has them, or
 * else from the user who launches something.
 *
 *   LOOKS     all other hosts are asked
 *   FETCHES   one has it, and sends it in parts; when that breaks, all are asked again
 *   WAITS     one will have it soon: all are asked again then
 *   COMES     nobody has it: its user sends it, or it is here already and being unpacked
 *
 * Of hosts that look at the same time the one with the highest tag has it sent, and the others wait
 * for that one: so a user sends each layer once, however many hosts need it. What only users wait
 * for is forgotten when they ask no more. Caller's memory; pure.
 */
#ifndef FLY_NODE_IMAGES_CORE_SOURCES_H
#define FLY_NODE_IMAGES_CORE_SOURCES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/status.h"
#include "proto/model/archive.h"
#include "proto/model/key.h"

enum {
    SOURCES_MAX = 64,      /* layers at a time; users of others ask again */
    SOURCES_FETCH_MAX = 4, /* that are looked for or fetched */
    SOURCES_PARTS_MAX = 8, /* of a layer, under way */
    SOURCES_ASKED_MAX = 8, /* users who wait while hosts are asked */
    SOURCES_PART = ARCHIVE_PIECE_MAX,
    SOURCES_PAUSE_MS = 250,
    SOURCES_UNHEARD_MAX = 8, /* times in a row that hosts may be silent */
    SOURCES_USER_MS = 10000, /* without a question of any user: none waits */
    SOURCES_SEND_MS = 3000,  /* without a part of the user who is to send it: another one is */
};

enum sources_state {
    SOURCES_FREE,
    SOURCES_LOOKS,
    SOURCES_FETCHES,
    SOURCES_WAITS,
    SOURCES_COMES,
    SOURCES_DONE, /* it is here: whoever waits is told */
};

struct source {
    enum sources_state state;
    uint32_t id; /* no other one ever has it */
    struct fly_workload digest;
    uint64_t size;
    uint64_t have;      /* bytes that are here */
    bool asks;          /* LOOKS: the hosts were asked, and … */
    uint32_t questions; /* … so many did not answer yet */
    bool soon;          /* one of them will have it */
    bool unheard;       /* one of them was silent … */
    uint32_t silences;  /* … so often */
    uint32_t from;      /* FETCHES: slice of the host that sends it */
    uint64_t next;      /* … the offset of the next part */
    uint32_t parts;     /* … those under way */
    bool broken;        /* … nothing more is asked of that host */
    uint32_t sent;      /* COMES: parts of users under way */
    int64_t send_ms;    /* … until then no other user is to send */
    int64_t due_ms;     /* WAITS: until then */
    int64_t user_ms;    /* when a user asked last */
    uint64_t fetched_bytes;
    uint64_t sent_bytes;
    struct fly_error error;            /* why it cannot be stored, for the next user who asks */
    uint64_t asked[SOURCES_ASKED_MAX]; /* tickets */
    uint32_t asked_count;
};

/* All zero but for the tag of the slice here. */
struct sources {
    uint32_t tag;
    uint32_t last_id;
    struct source list[SOURCES_MAX];
};

/* --- users --- */

/* What one is told who asks for a layer that is not here whole. */
enum sources_word {
    SOURCES_LATER,     /* a step answers the ticket */
    SOURCES_ASK_AGAIN, /* it comes: send nothing */
    SOURCES_SEND,
    SOURCES_ERROR, /* `error` */
};

/* So many bytes are here. */
enum sources_word sources_want(struct sources *s, const struct fly_workload *digest, uint64_t size,
                               uint64_t have, uint64_t ticket, int64_t now_ms,
                               struct fly_error *error);
/* A user's part is being stored … */
void sources_take(struct sources *s, const struct fly_workload *digest, uint64_t size,
                  int64_t now_ms);
/* … and was, or not: now `have` are here. */
void sources_taken(struct sources *s, const struct fly_workload *digest, uint64_t have,
                   int64_t now_ms);
/* All of it is here, and being unpacked. */
void sources_unpacks(struct sources *s, const struct fly_workload *digest, uint64_t size,
                     int64_t now_ms);
/* It is unpacked. What is known of its way here, until the next call; NULL: nothing. */
const struct source *sources_done(struct sources *s, const struct fly_workload *digest);

/* --- other hosts --- */

/* Whether it will be here soon. The host of slice `by` asks, which lacks it too; 0: it only asks.
 */
bool sources_soon(struct sources *s, const struct fly_workload *digest, uint32_t by,
                  int64_t now_ms);

enum sources_action {
    SOURCES_ASK = 1, /* all other hosts for `digest`; sources_asked tells how many there are */
    SOURCES_READ,    /* a part from the host of slice `from`, at `offset` */
    SOURCES_ANSWER,  /* to `ticket`: `have`, `comes` */
};

struct sources_step {
    enum sources_action action;
    uint32_t id;
    struct fly_workload digest;
    uint64_t size;
    uint32_t from;
    uint64_t offset;
    uint64_t ticket;
    uint64_t have;
    bool comes;
};

/* The next step; each is named once. False: none before *due_ms (INT64_MAX: only after news). */
bool sources_next(struct sources *s, int64_t now_ms, struct sources_step *out, int64_t *due_ms);

enum sources_answer {
    SOURCES_HAS_NONE,
    SOURCES_UNHEARD, /* it could not be asked now: it is asked again, a few times */
    SOURCES_HAS_SOON,
    SOURCES_HAS_IT,
};

/* So many hosts were asked, and sources_heard tells of each. */
void sources_asked(struct sources *s, uint32_t id, uint32_t count, int64_t now_ms);
void sources_heard(struct sources *s, uint32_t id, uint32_t from, enum sources_answer answer,
                   int64_t now_ms);
/* What became of a part that was read: `bytes` of it were stored, and `have` are here. 0: none, and
 * `error` says why if the disk here is at fault. */
void sources_stored(struct sources *s, uint32_t id, uint64_t bytes, uint64_t have,
                    const struct fly_error *error, int64_t now_ms);

#endif
