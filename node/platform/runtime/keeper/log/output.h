/*
 * output - what a VM's programs print: two pipes that are always drained, line by line into the
 * ring. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_LOG_OUTPUT_H
#define FLY_NODE_RUNTIME_KEEPER_LOG_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/log/ring.h"

enum { OUTPUT_LAST_SIZE = 256 };

struct output;

struct stream {
    struct loop_watch watch;
    struct output *output;
    const char *kind;
    bool terminal; /* its lines end with a carriage return */
    size_t held;
    char *line; /* that is not complete yet */
};

struct output {
    struct loop *loop;
    struct ring *ring;
    struct stream streams[2];             /* out, err */
    char last[OUTPUT_LAST_SIZE];          /* the last line on stderr */
    void (*grown)(struct output *output); /* the ring has more */
};

/* `loop`, `ring` and `grown` are set. */
void output_init(struct output *output);
/* A line of the keeper's own. */
void output_say(struct output *output, const char *text);
/* New pipes; the ends to write to are the caller's, who closes them when a process has them. False:
 * errno. */
bool output_open(struct output *output, int ends[static 2]);
/* Reads a terminal instead of the first pipe, and owns `master`. False: errno. */
bool output_take_terminal(struct output *output, int master);
/* One more end to write to of the first or second pipe, the caller's; -1: it is closed. */
int output_join(const struct output *output, int which);
/* Takes what is there still, and closes them. */
void output_close(struct output *output);

#endif
