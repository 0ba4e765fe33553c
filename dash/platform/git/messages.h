/* messages - the output and the outcome of a deploy, as git shows them during a push. */
#ifndef FLY_DASH_API_GIT_MESSAGES_H
#define FLY_DASH_API_GIT_MESSAGES_H

#include <stdbool.h>
#include <stdio.h>

#include "fly/v1/deploys.pb-c.h"

enum { PUSH_LINE_SIZE = 1024 };

/* What git has received of the deploy's output. */
struct push_shown {
    uint64_t next_line;
    char last_line[PUSH_LINE_SIZE];
};

/* Updates `last_line`. */
void push_put_lines(FILE *out, const Fly__V1__Deploy *deploy, struct push_shown *shown);
/* `is_local`: git runs on this machine. */
void push_put_success(FILE *out, const Fly__V1__Deploy *deploy, const char *app, bool is_local);
/* Writes the error, unless the last line has it. */
void push_put_failure(FILE *out, const Fly__V1__Deploy *deploy, const struct push_shown *shown);

#endif
