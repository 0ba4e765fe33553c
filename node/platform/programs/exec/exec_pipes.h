/*
 * exec_pipes - the way to a program's input and output: three pipes or a terminal, and what the
 * keeper of its VM is asked (node/platform/runtime/keeper/ctl.h). Shell.
 */
#ifndef FLY_NODE_PROGRAMS_EXEC_EXEC_PIPES_H
#define FLY_NODE_PROGRAMS_EXEC_EXEC_PIPES_H

#include <stdbool.h>

#include "fly/v1/edge.pb-c.h"
#include "proto/base/status.h"

/* Ours do not block. -1: none. */
struct exec_pipes {
    int input;
    int output;
    int errors; /* -1 with a terminal */
};

/* INVALID_ARGUMENT: what is wrong with the command, in words. */
/* FAILED_PRECONDITION: the request has an option of a later release. */
enum fly_status exec_check(const Fly__V1__ExecStart *start, struct fly_error *error);
/* Makes them and asks the keeper at `ctl` to run the program on their other ends. False: errno. */
bool exec_pipes_open(struct exec_pipes *pipes, int ctl, const Fly__V1__ExecRequest *request);
/* Hands on a size or a signal that the request has. Half a size is none. */
void exec_order(int ctl, const Fly__V1__ExecRequest *request);

#endif
