/* plan_print - prints what `flyrpc deploy --plan` would do, for every kind of app. */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_PLAN_PRINT_H
#define FLY_CLIENT_DEPLOY_PREPARE_PLAN_PRINT_H

#include "client/deploy/prepare/deploy.h"

/* What a translator has found. The two kinds of app have different released details. */
struct plan_report {
    const char *name;
    const char *found; /* the files that describe the app */
    json_t *kept;      /* array of the settings that come from earlier deploys */
    json_t *notes;     /* array; the printer takes it over */
    json_t *summary;   /* client/lib/output/shape_summary.h; likewise */
    const void *subject;
    json_t *(*describe)(const struct plan_report *report); /* the kind's own fields of the JSON */
    void (*put_details)(const struct plan_report *report); /* prints the kind's own lines */
};

void plan_print(const struct deploy *d, const struct plan_report *report);
/* Prints a line with this label for each text of the array. */
void plan_print_lines(const char *label, const json_t *lines);

#endif
