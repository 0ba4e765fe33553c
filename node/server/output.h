/*
 * output - what a worker has printed: the newest lines of stderr, and the JSON of stdout.
 */
#ifndef FLY_NODE_SERVER_OUTPUT_H
#define FLY_NODE_SERVER_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"
#include "proto/worker/notice_record.h"

enum { DEPLOY_LINE_SIZE = 1024 };

/* All zero: empty. */
struct deploy_output {
    char **lines;              /* valid UTF-8 without control characters */
    Fly__V1__Notice **notices; /* one for each line */
    size_t line_count;
    size_t line_bytes;
    uint64_t dropped; /* older lines */
    char partial[NOTICE_RECORD_SIZE];
    size_t partial_size;
    char *result; /* ends with a NUL; NULL: nothing yet */
    size_t result_size;
    size_t result_max; /* 0: as much as fits into a reply */
    bool result_lost;  /* it was larger than that */
};

void deploy_output_add_text(struct deploy_output *o, const char *text, size_t size);
/* Completes a line that lacks its newline. */
void deploy_output_end_line(struct deploy_output *o);
void deploy_output_add_result(struct deploy_output *o, const char *text, size_t size);
/* Keeps the result only if it is one JSON value, and writes why the command failed: the message of
 * the JSON error, or else the last line. A result that was too large adds a line which says so. */
void deploy_output_finish(struct deploy_output *o, char error[static DEPLOY_LINE_SIZE]);
void deploy_output_fini(struct deploy_output *o);

#endif
