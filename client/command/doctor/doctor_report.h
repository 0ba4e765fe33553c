/* doctor_report - what the checks of `flyrpc doctor` have found so far. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_REPORT_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_REPORT_H

#include <jansson.h>

#include "client/cli/command.h"
#include "client/lib/output/finding.h"

enum { DOCTOR_TEXT_SIZE = 512 };

struct doctor {
    struct command *command;
    struct finding *findings; /* the most harmful first, and otherwise in the order of the checks */
    size_t count;
    size_t last;    /* the index of the one that was added last */
    json_t *alerts; /* these two are as in proto/model/check_worker.h */
    json_t *unknown;
    size_t wrong;
    bool is_worker; /* a node runs the checks, so the network is not that of a user */
    char text[DOCTOR_TEXT_SIZE];
};

/* The result lasts until the next call. */
__attribute__((format(printf, 2, 3))) const char *doctor_text(struct doctor *d, const char *format,
                                                              ...);
/* Copies the texts, except the constants `about` and `action`. */
void doctor_add(struct doctor *d, const struct finding *finding);
/* The usual forms of doctor_add. */
void doctor_put(struct doctor *d, enum finding_code code, const char *subject, const char *summary,
                const char *fix);
void doctor_put_incomplete(struct doctor *d, const char *about, const char *summary,
                           const char *fix);
void doctor_pass(struct doctor *d, const char *about, const char *summary);
/* The last finding is also an alert with this key. */
__attribute__((format(printf, 2, 3))) void doctor_alert(struct doctor *d, const char *key, ...);
/* The alerts with this key or prefix could not be checked. */
__attribute__((format(printf, 2, 3))) void doctor_unknown(struct doctor *d, const char *key, ...);
/* The last alert needs no second observation. */
void doctor_mark_overdue(struct doctor *d);

/* An array of the first `max` findings, and then one that counts the rest. */
json_t *doctor_json(struct doctor *d, size_t max);
void doctor_print(const struct doctor *d);
void doctor_fini(struct doctor *d);

#endif
