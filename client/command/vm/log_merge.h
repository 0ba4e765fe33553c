/*
 * log_merge - reads the logs of several VMs at once, and delivers their lines in order of time.
 *
 * Each log is read by byte offset, so no line is lost or repeated when a connection breaks. Lines
 * that are printed while the logs are followed are delivered as they arrive.
 */
#ifndef FLY_CLIENT_COMMAND_VM_LOG_MERGE_H
#define FLY_CLIENT_COMMAND_VM_LOG_MERGE_H

#include "client/cli/command.h"
#include "proto/model/placement.h"

enum { LOG_MERGE_OPEN_MAX = 64 }; /* further logs wait until one of these has ended */

struct log_origin {
    char vm[VMID_TEXT_SIZE];
    char process[FLY_NAME_SIZE]; /* "": unknown */
    bool main;                   /* it is the app's main process, or unknown */
    uint32_t release;            /* 0: unknown */
    int64_t started_ms;
};

struct log_merge_config {
    uint64_t since; /* the offset in each log at which to begin */
    uint32_t last_lines;
    bool follow;
    /* The line has no newline, and a NUL follows it. `next` is the offset after it. */
    void (*put)(void *user, const struct log_origin *origin, const char *line, size_t size,
                uint64_t next);
    void *user;
};

struct log_merge;

struct log_merge *log_merge_create(const struct command *command,
                                   const struct log_merge_config *config);
void log_merge_destroy(struct log_merge *m);

/* Adds a log, or confirms one that was added before. `whole`: ignore `since` and `last_lines`. */
void log_merge_add(struct log_merge *m, const struct log_origin *origin, bool whole);
/* From now on, a log that cannot be read is retried only after log_merge_add has confirmed it. */
void log_merge_doubt(struct log_merge *m);
/* All logs that were ever added. */
size_t log_merge_count(const struct log_merge *m);
/* The logs that may have more lines. */
size_t log_merge_active(const struct log_merge *m);

/* Delivers lines for `time_ms`, or until no log is active. False: the user has interrupted, stdout
 * is closed, or access was refused. */
bool log_merge_run(struct log_merge *m, int64_t time_ms);
/* Why a log could not be read; NULL: there was no such failure. */
struct failure *log_merge_failure(struct log_merge *m);

#endif
