/*
 * work_store - data of jobs that is too large for a log: files by their digest, on a thread of its
 * own.
 *
 * A file is on the disk, whole, before its digest is handed back, and so before anything refers to
 * it. The loop asks now and then what has ended, since it never waits for a disk (DESIGN 8). Shell.
 */
#ifndef FLY_NODE_JOBS_WORK_STORE_H
#define FLY_NODE_JOBS_WORK_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/list.h"

enum {
    WORK_DIGEST_SIZE = 32,
    WORK_REF_SIZE = WORK_DIGEST_SIZE + 4, /* with its size: what stands in the log */
    WORK_DATA_MAX = 1000000,              /* bytes; a frame holds them */
    WORK_STORE_MAX = 256,                 /* tasks that wait */
    WORK_MISSING_MAX = 1000,              /* told by one CLEAN */
};

enum store_what { STORE_WRITE, STORE_READ, STORE_CLEAN };

struct store_task {
    struct fly_list link;
    enum store_what what;
    uint32_t slice;             /* each has a folder */
    uint8_t ref[WORK_REF_SIZE]; /* READ: given; WRITE: made */
    uint8_t *data;              /* WRITE: given; READ: made; CLEAN: refs that lack a file; owned */
    size_t size;
    /* CLEAN: refs that are in use from `from` to before `to`, in order of their bytes, owned. Other
     * files there go if they are older, the second time that they are found unused: a job may just
     * be taking one over from a plan. */
    uint8_t (*used)[WORK_REF_SIZE];
    size_t used_count;
    uint8_t from[WORK_DIGEST_SIZE];
    uint8_t to[WORK_DIGEST_SIZE];
    int64_t older_than_s; /* wall clock */
    bool ok;
    void *user;
};

struct work_store;

/* Whether there ever was one in this state folder. */
bool work_store_there(const char *dir);
/* In `work` below the state folder `dir`; it is made when it is needed first. */
struct work_store *work_store_create(const char *dir);
/* Waits for what is under way; unfinished tasks are freed. NULL is fine. */
void work_store_destroy(struct work_store *s);
/* False: too many wait; the task stays the caller's. */
bool work_store_begin(struct work_store *s, struct store_task *task);
/* One that has ended; NULL: none has. The caller frees it with store_task_free. */
struct store_task *work_store_next(struct work_store *s);
/* Tasks that were begun and not taken back. */
uint32_t work_store_busy(const struct work_store *s);
void store_task_free(struct store_task *task);

#endif
