/*
 * health - runs a VM's health check: a connection or an HTTP request, and then a command if there
 * is one. Checks are frequent until the first one passes, so that a start is noticed at once.
 * Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_HEALTH_H
#define FLY_NODE_RUNTIME_KEEPER_HEALTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/oci/health_command.h"

enum {
    /* Until it is well, each pause is this part of the time since its start: that is how late a
     * start is noticed at most. */
    HEALTH_PART = 16,
    HEALTH_PART_WAKING = 64,
    HEALTH_PART_HEARD = 4, /* when something listens: it may log each question */
    HEALTH_EVERY_MS = 5000,
    HEALTH_START_MS = 5000,  /* until then, that nobody answers yet is no news */
    HEALTH_OTHERS_MS = 2000, /* so long it may come to its own port */
    HEALTH_COMMAND_TIMEOUT_MS = 30000,
    HEALTH_COMMAND_PAUSE_MS = 250, /* the minimum while starting: a command is costly */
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
    bool searches; /* for such a port: with "any", or with a path if no port was chosen */
    const struct vm_check *check;
    /* `record.healthy`, `words` or a path's port has changed, or the program must be restarted. */
    void (*told)(struct health *health, bool restart);

    struct health_record record;
    struct health_command command;
    uint16_t answers;              /* the port that did last; 0: none has */
    uint16_t answered_before;      /* the same before the program slept */
    uint16_t told_port;            /* the same at the last call of `told` */
    uint16_t asked;                /* now */
    int64_t part;                  /* of the time since the start */
    char words[HEALTH_WORDS_SIZE]; /* told last */
    size_t size;                   /* of the answer so far */
    char head[64];                 /* its beginning */
    struct dial dial;
    struct loop_watch answer;
    struct loop_timer timer;
};

void health_init(struct health *health, const struct run *run,
                 void (*told)(struct health *health, bool restart));
/* Whether the VM has a health check. */
bool health_is_enabled(const struct health *health);
/* `wakes`: callers are waiting. A VM without a health check is then checked until its port accepts
 * a connection, or until it binds a UDP port. */
void health_start(struct health *health, bool wakes);
void health_stop(struct health *health);

#endif
