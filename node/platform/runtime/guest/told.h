/*
 * told - what flyinit writes to descriptor 3 before it ends: how the program ended. A runtime's
 * exit code cannot tell a signal from a number. Host byte order: both ends are on one machine.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_TOLD_H
#define FLY_NODE_RUNTIME_GUEST_TOLD_H

#include <stdint.h>

/* LET_GO_FD is a pipe that nobody writes to: its other end is closed when the program may begin. */
enum { TOLD_FD = 3, LET_GO_FD = 4 };

enum told_kind {
    TOLD_CODE,     /* number: its exit code */
    TOLD_SIGNAL,   /* the signal that ended it */
    TOLD_REFUSED,  /* errno: it could not be run */
    TOLD_NO_USER,  /* the image does not know the user that it names */
    TOLD_NO_GROUP, /* or a supplementary group; number: its index */
};

struct told {
    uint32_t kind;
    int32_t number;
};

/* `status` is waitpid's. */
void told_say(int status);
/* Ends this process with what a shell would say. */
_Noreturn void told_end(int status);
/* These tell it, and end. */
_Noreturn void told_refuse(int error);
_Noreturn void told_no_user(void);
_Noreturn void told_no_group(int index);

#endif
