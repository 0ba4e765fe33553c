/* line_report - what a waiter tells its user on standard error. */
#ifndef FLY_CLIENT_COMMAND_VM_LINE_REPORT_H
#define FLY_CLIENT_COMMAND_VM_LINE_REPORT_H

#include "client/cli/command.h"
#include "client/cli/free_times.h"
#include "client/lib/output/expected_start.h"
#include "client/lib/output/holding.h"

enum { LINE_REPORT_HOLDERS = 4 };

/* Times are on the boot clock. */
struct line_report {
    struct command *command;
    int64_t began_ms;
    int64_t beat_ms;    /* of the last sign of life */
    int64_t refusal_ms; /* no refusal is reported before then */
    int64_t place_ms;   /* when the place was last reported */
    /* What was said last. */
    char refusal[RPC_TEXT_SIZE];
    uint32_t position; /* 0: none */
    char start[EXPECTED_START_SIZE];
    char holders[LINE_REPORT_HOLDERS][HOLDING_TEXT_SIZE];
    struct free_times times;
};

void line_report_init(struct line_report *r, struct command *command);
void line_report_refusal(struct line_report *r, const char *message);
/* Whether the next answer should have the holders, for line_report_place. `last` may be NULL. */
bool line_report_is_due(const struct line_report *r, const Fly__V1__WaitReply *last);
/* Says what has changed. */
void line_report_place(struct line_report *r, const struct launching_spec *spec,
                       const Fly__V1__WaitReply *answer);
/* Says every five minutes that the wait goes on, because CI systems kill silent jobs. `last` is
 * NULL without a place. */
void line_report_beat(struct line_report *r, const Fly__V1__WaitReply *last);

#endif
