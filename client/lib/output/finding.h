/* finding - one result of `flyrpc doctor`. Programs read its fields, and people its texts. */
#ifndef FLY_CLIENT_LIB_OUTPUT_FINDING_H
#define FLY_CLIENT_LIB_OUTPUT_FINDING_H

#include <jansson.h>
#include <stdio.h>

enum finding_code {
#define FINDING(code, ...) FINDING_##code,
#include "client/lib/output/finding_rows.h"
#undef FINDING
};

/* Only a problem changes the exit code. */
enum finding_level { FINDING_LEVEL_PROBLEM, FINDING_LEVEL_WARNING, FINDING_LEVEL_OK };

/* Every text but `summary` may be NULL. */
struct finding {
    enum finding_code code;
    const char *about;   /* replaces the row's */
    const char *action;  /* likewise */
    const char *subject; /* a name, whose kind the row states */
    const char *target;  /* of the action, if that is not the subject */
    const char *summary;
    const char *hint; /* continues the summary with a command */
    const char *fix;  /* of a problem, for a terminal */
};

enum finding_level finding_level(enum finding_code code);
/* Negative if `a` does more harm than `b`, or the same harm at a worse level. */
int finding_compare(enum finding_code a, enum finding_code b);
json_t *finding_json(const struct finding *finding);
void finding_print(FILE *out, const struct finding *finding);

#endif
