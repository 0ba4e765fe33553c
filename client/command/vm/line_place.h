/*
 * line_place - one launch's place in the line (proto/fly/v1/line.proto).
 *
 * The place is advice, so none of these calls fails the command: the launch reports what is wrong.
 */
#ifndef FLY_CLIENT_COMMAND_VM_LINE_PLACE_H
#define FLY_CLIENT_COMMAND_VM_LINE_PLACE_H

#include <pthread.h>

#include "client/lib/launching.h"
#include "fly/v1/line.pb-c.h"

enum { LINE_PLACE_TICKET_SIZE = 512 };

enum line_advice {
    ADVICE_LAUNCH,     /* on `candidates`, if there are any */
    ADVICE_WAIT,       /* at `position` */
    ADVICE_NEVER_FITS, /* `failure` explains this and the following ones */
    ADVICE_NO_PLACE,   /* the user or the line has too many places */
    ADVICE_PLACE_LOST, /* the next call takes a new one */
    ADVICE_UNREACHABLE,
    ADVICE_NONE, /* the edge refuses the request */
};

struct line_place {
    struct session *session;
    struct launching_demand demand;
    char ticket[LINE_PLACE_TICKET_SIZE];
    bool is_taken; /* or may be */
    bool refused;  /* set it after a turn whose launch has found no room */

    /* What the last call has brought. */
    struct rpc_reply reply;
    const Fly__V1__WaitReply *answer; /* NULL: the call has failed */
    struct failure failure;
    struct launching_candidates candidates;
    uint32_t position; /* of the last answer */

    struct {
        pthread_t thread;
        bool runs;
        struct session session;
    } renewer;
};

/* Borrows the session, and what the spec points to. */
void line_place_init(struct line_place *p, struct session *session,
                     const struct launching_spec *spec);
/* Leaves the line, also after an interrupt. */
void line_place_fini(struct line_place *p);

/* Asks whether a launch now would overtake somebody. This takes no place, but fixes the arrival. */
enum line_advice line_place_look(struct line_place *p, int64_t timeout_ms);
/* Takes or renews the place, and waits a moment for its turn. With `holders`, it does not wait. */
enum line_advice line_place_wait(struct line_place *p, int64_t wait_ms, bool holders);

/* Between these two, a thread renews the place, so that it survives a slow launch. */
void line_place_begin_launch(struct line_place *p);
void line_place_end_launch(struct line_place *p);

#endif
