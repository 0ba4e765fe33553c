/*
 * notice - a line of progress as data, for a terminal, a log, a worker's node or the HTTP API.
 *
 * A terminal gets one line for each step. If the step has a suffix, its line stays open and is
 * rewritten. A log gets every notice.
 */
#ifndef FLY_CLIENT_LIB_OUTPUT_NOTICE_H
#define FLY_CLIENT_LIB_OUTPUT_NOTICE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"
#include "proto/worker/notice_record.h"

/* As in fly.v1.Notice. Every text but `text` may be NULL. */
struct progress_notice {
    Fly__V1__NoticeLevel level;
    const char *code;
    const char *subject;
    const char *text;
    const char *suffix;
    const char *action; /* from client/lib/output/action.h */
    uint64_t done_bytes;
    uint64_t total_bytes;
};

/* A warning if the text begins with NOTICE_WARNING_LABEL. The result borrows the text. */
struct progress_notice notice_of_text(Fly__V1__NoticeLevel level, const char *text);
/* Line `index` of a job. A line without a notice counts as output. */
struct progress_notice notice_of_line(char *const *lines, Fly__V1__Notice *const *notices,
                                      size_t notice_count, size_t index);
/* What stands before the text in a terminal; may be empty. */
const char *notice_label(const struct progress_notice *notice);
json_t *notice_json(const struct progress_notice *notice);

/* Writes the notice to stderr. */
void notice_put(const char *program, const struct progress_notice *notice);
/* For a step whose result gets its own line. Only a terminal shows it, until the next output. */
void notice_put_transient(const char *program, const struct progress_notice *notice);
/* Ends the line of a step. It must precede any output that is no notice. */
void notice_end_step(void);
/* From now on, notice_put writes records for the node that has started this process. */
void notice_use_records(void);

#endif
