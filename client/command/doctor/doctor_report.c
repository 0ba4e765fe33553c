#include "client/command/doctor/doctor_report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"

const char *doctor_text(struct doctor *d, const char *format, ...)
{
    va_list values;

    va_start(values, format);
    (void)vsnprintf(d->text, sizeof d->text, format, values);
    va_end(values);
    return d->text;
}

static const char *copy(const char *text)
{
    const char *result = text != NULL ? strdup(text) : NULL;

    FLY_CHECK(text == NULL || result != NULL);
    return result;
}

void doctor_add(struct doctor *d, const struct finding *finding)
{
    struct finding *all = reallocarray(d->findings, d->count + 1, sizeof *all);
    size_t at = d->count++;

    FLY_CHECK(all != NULL);
    for (; at > 0 && finding_compare(finding->code, all[at - 1].code) < 0; at--) {
        all[at] = all[at - 1];
    }
    all[at] = *finding;
    all[at].subject = copy(finding->subject);
    all[at].target = copy(finding->target);
    all[at].summary = copy(finding->summary);
    all[at].hint = copy(finding->hint);
    all[at].fix = copy(finding->fix);
    d->findings = all;
    d->last = at;
    if (finding_level(finding->code) == FINDING_LEVEL_PROBLEM) {
        d->wrong++;
    }
}

void doctor_put(struct doctor *d, enum finding_code code, const char *subject, const char *summary,
                const char *fix)
{
    doctor_add(d,
               &(struct finding){.code = code, .subject = subject, .summary = summary, .fix = fix});
}

void doctor_put_incomplete(struct doctor *d, const char *about, const char *summary,
                           const char *fix)
{
    doctor_add(
        d, &(struct finding){
               .code = FINDING_CHECK_INCOMPLETE, .about = about, .summary = summary, .fix = fix});
}

void doctor_pass(struct doctor *d, const char *about, const char *summary)
{
    doctor_add(d, &(struct finding){.code = FINDING_PASSED, .about = about, .summary = summary});
}

void doctor_alert(struct doctor *d, const char *key, ...)
{
    const struct finding *last = &d->findings[d->last];
    va_list values;

    va_start(values, key);
    (void)json_array_append_new(d->alerts,
                                json_pack("{s:o,s:o,s:o?}", "key", json_vsprintf(key, values),
                                          "summary", shape_text(last->summary), "fix",
                                          last->fix != NULL ? shape_text(last->fix) : NULL));
    va_end(values);
}

void doctor_unknown(struct doctor *d, const char *key, ...)
{
    va_list values;

    va_start(values, key);
    (void)json_array_append_new(d->unknown, json_vsprintf(key, values));
    va_end(values);
}

void doctor_mark_overdue(struct doctor *d)
{
    (void)json_object_set_new(json_array_get(d->alerts, json_array_size(d->alerts) - 1), "overdue",
                              json_true());
}

json_t *doctor_json(struct doctor *d, size_t max)
{
    json_t *all = json_array();

    for (size_t i = 0; i < d->count && i < max; i++) {
        FLY_CHECK(json_array_append_new(all, finding_json(&d->findings[i])) == 0);
    }
    if (d->count > max) {
        const struct finding rest = {
            .code = FINDING_CHECK_INCOMPLETE,
            .summary = doctor_text(d, "%zu more findings are not shown here", d->count - max),
            .fix = "flyrpc doctor"};
        FLY_CHECK(json_array_append_new(all, finding_json(&rest)) == 0);
    }
    return all;
}

void doctor_print(const struct doctor *d)
{
    for (size_t i = 0; i < d->count; i++) {
        finding_print(stdout, &d->findings[i]);
    }
}

void doctor_fini(struct doctor *d)
{
    for (size_t i = 0; i < d->count; i++) {
        const struct finding *f = &d->findings[i];
        const char *const texts[] = {f->subject, f->target, f->summary, f->hint, f->fix};
        for (size_t k = 0; k < FLY_ARRAY_COUNT(texts); k++) {
            free((void *)(uintptr_t)texts[k]);
        }
    }
    free(d->findings);
    json_decref(d->alerts);
    json_decref(d->unknown);
}
