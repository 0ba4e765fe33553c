/*
 * check - a slice's log through the journal's own reader and through apply(). Changes nothing.
 */
#ifndef FLY_NODE_SLICE_CHECK_H
#define FLY_NODE_SLICE_CHECK_H

#include <argp.h>
#include <stdbool.h>

#include "node/slice/core/state/state.h"
#include "node/slice/journal/journal.h"

struct check_args {
    const char *state;
    bool json;
};

/* argp's parser of --state ('s'), which is needed, and of --json ('j'), into a check_args. */
error_t check_parse(int key, char *value, struct argp_state *state);
/* Walks the log in `dir` and fills what was found, as far as it got. FLY_OK: it is sound. Errors as
 * journal_check. */
enum fly_status check_log(const char *dir, struct journal_report *report, struct slice_totals *sum,
                          struct fly_error *error);
/* Whether an entry of DIR/slices is named as a slice is. */
bool check_slice_name(const char *name);
/* `flynode check`: walks every log of the state folder and prints what it found. The process's exit
 * code. */
int check_run(const char *state, bool json);

#endif
