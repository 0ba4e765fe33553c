/*
 * logs - what a VM's programs print, line by line; goes on after a broken connection, at any edge.
 * Shell.
 *
 * Its host numbers all bytes of a log: so nothing comes twice, and a later call goes on behind the
 * last line of an earlier one.
 */
#ifndef FLY_CLIENT_LOGS_H
#define FLY_CLIENT_LOGS_H

#include <stdbool.h>
#include <stdint.h>

#include "client/lib/session/session.h"

enum { LOGS_LINE_MAX = 16384 }; /* longer ones are cut into several */

struct logs {
    struct session *session;
    const char *vm;
    uint64_t since;      /* the byte to begin at; afterwards the one to go on from */
    uint32_t last_lines; /* only so many of what is there; 0: all */
    bool follow;         /* then wait for more */
    int64_t timeout_ms;  /* of all; 0: none */
    int64_t first_ms;    /* if nothing came, nobody is asked again after it; 0: timeout_ms */
    /* Takes a line without its end, behind which a NUL stands; `since` is behind it. */
    void (*put)(void *user, const char *line, size_t size);
    /* Called whenever what came was put, and several times a second: false ends it. */
    bool (*more)(void *user);
    void *user;
};

/* FLY_OK: that was all, or enough, or the time to follow or the VM that was followed is over.
 * Finish the failure in every case.
 */
enum fly_status logs_read(struct logs *logs, struct failure *failure);

#endif
