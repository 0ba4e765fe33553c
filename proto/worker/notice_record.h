/*
 * notice_record - how a worker sends a fly.v1.Notice to its node. Pure.
 *
 * If the node has set NOTICE_RECORD_VARIABLE, each of the worker's own lines on stderr is
 * NOTICE_RECORD_START, a JSON object and a newline (RFC 7464). The object has the fields of the
 * message, and "program". The output of other programs stands between the records.
 */
#ifndef FLY_WORKER_NOTICE_RECORD_H
#define FLY_WORKER_NOTICE_RECORD_H

#include <string.h>

#define NOTICE_RECORD_VARIABLE "FLYRPC_WORKER_NOTICES"
/* Marks the level of a plain text: in a terminal, in a plan's "notes", and in a build's output. */
#define NOTICE_WARNING_LABEL "warning: "
#define NOTICE_LEVEL(name) FLY__V1__NOTICE_LEVEL__NOTICE_##name

enum { NOTICE_RECORD_START = 0x1e, NOTICE_RECORD_SIZE = 8192, NOTICE_NAME_SIZE = 128 };

/* Skips "flyrpc deploy: " in a line that is no record. */
static inline const char *notice_without_program(const char *line)
{
    const char *colon = strstr(line, ": ");

    return colon != NULL && strncmp(line, "flyrpc", strlen("flyrpc")) == 0 ? colon + 2 : line;
}

#endif
