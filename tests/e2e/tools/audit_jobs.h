/*
 * audit_jobs - what the logs say of jobs, against what those who put them and did them were told.
 */
#ifndef FLY_TESTS_E2E_TOOLS_AUDIT_JOBS_H
#define FLY_TESTS_E2E_TOOLS_AUDIT_JOBS_H

#include <jansson.h>

#include "node/slice/core/state/state.h"

struct audit_job {
    uint64_t id;
    char data[64]; /* the beginning of it, as text */
    char result[64];
    uint8_t place;
};

struct audit_jobs {
    struct audit_job *jobs; /* by id once all logs were read */
    size_t count;
    size_t room;
    uint64_t *worked; /* ids of jobs whose result an entry brought */
    size_t worked_count;
    size_t worked_room;
    uint64_t told;
    void (*finding)(void *user, const char *what, const char *where, const char *text);
    void *user;
};

/* An entry for queues was applied; then the log has ended. */
void audit_jobs_entry(struct audit_jobs *a, const struct slice_state *s);
void audit_jobs_slice(struct audit_jobs *a, const struct slice_state *s);
/* All logs were read: no job has two results; `complete`: each has ended. */
void audit_jobs_end(struct audit_jobs *a, bool complete);
/* A line of a history: {"job", "data"} when it was accepted, {"job", "result"} when that was taken.
 * False: of something else. */
bool audit_jobs_line(struct audit_jobs *a, const char *where, const json_t *line);
void audit_jobs_fini(struct audit_jobs *a);

#endif
