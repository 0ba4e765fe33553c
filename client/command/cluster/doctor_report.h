/* doctor_report - what the checks of `flyrpc doctor` have found so far. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_REPORT_H
#define FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_REPORT_H

#include <jansson.h>

#include "client/cli/command.h"

enum { DOCTOR_TEXT_SIZE = 512 };

struct doctor {
    struct command *command;
    json_t *findings;
    json_t *alerts; /* these two are as in proto/model/check_worker.h */
    json_t *unknown;
    size_t wrong;
    bool is_worker; /* a node runs the checks, so the network is not that of a user */
    char text[DOCTOR_TEXT_SIZE];
};

/* The result lasts until the next call. */
__attribute__((format(printf, 2, 3))) const char *doctor_text(struct doctor *d, const char *format,
                                                              ...);
/* Adds a finding, and prints it. `fix` NULL: the check has passed. */
void doctor_put(struct doctor *d, const char *about, const char *what, const char *fix);
/* Adds a finding that deserves attention, but does not change the exit code. */
void doctor_warn(struct doctor *d, const char *about, const char *what);
/* The last finding is also an alert with this key. */
__attribute__((format(printf, 2, 3))) void doctor_alert(struct doctor *d, const char *key, ...);
/* The alerts with this key or prefix could not be checked. */
__attribute__((format(printf, 2, 3))) void doctor_unknown(struct doctor *d, const char *key, ...);
/* The last alert needs no second observation. */
void doctor_mark_overdue(struct doctor *d);

#endif
