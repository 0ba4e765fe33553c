#include "client/command/cluster/doctor_report.h"

#include <stdarg.h>
#include <stdio.h>

#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"

const char *doctor_text(struct doctor *d, const char *format, ...)
{
    va_list values;

    va_start(values, format);
    (void)vsnprintf(d->text, sizeof d->text, format, values);
    va_end(values);
    return d->text;
}

enum level { LEVEL_OK, LEVEL_WARNING, LEVEL_PROBLEM };

static const struct {
    const char *name;  /* in JSON */
    const char *label; /* in the table */
} levels[] = {[LEVEL_OK] = {"ok", "ok"},
              [LEVEL_WARNING] = {"warning", "warn"},
              [LEVEL_PROBLEM] = {"problem", "WRONG"}};

/* The fields `ok` and `warning` follow from the level. Released programs read them. */
static void add_finding(struct doctor *d, enum level level, const char *about, const char *what,
                        const char *fix)
{
    json_t *finding =
        json_pack("{s:s,s:s,s:b,s:o,s:o,s:o*}", "about", about, "level", levels[level].name, "ok",
                  level != LEVEL_PROBLEM, "what", shape_text(what), "mend",
                  fix != NULL ? shape_text(fix) : json_null(), "warning",
                  level == LEVEL_WARNING ? json_true() : NULL);
    char clean[DOCTOR_TEXT_SIZE];

    FLY_CHECK(json_array_append_new(d->findings, finding) == 0);
    if (level == LEVEL_PROBLEM) {
        d->wrong++;
    }
    if (d->command->json) {
        return;
    }
    text_clean(what, clean, sizeof clean);
    (void)printf("%-5s  %-12s  %s\n", levels[level].label, about, clean);
    if (fix != NULL) {
        text_clean(fix, clean, sizeof clean);
        (void)printf("       %-12s  %s\n", "", clean);
    }
}

void doctor_put(struct doctor *d, const char *about, const char *what, const char *fix)
{
    add_finding(d, fix == NULL ? LEVEL_OK : LEVEL_PROBLEM, about, what, fix);
}

void doctor_warn(struct doctor *d, const char *about, const char *what)
{
    add_finding(d, LEVEL_WARNING, about, what, NULL);
}

void doctor_alert(struct doctor *d, const char *key, ...)
{
    const json_t *last = json_array_get(d->findings, json_array_size(d->findings) - 1);
    va_list values;

    va_start(values, key);
    (void)json_array_append_new(
        d->alerts, json_pack("{s:o,s:O,s:O}", "key", json_vsprintf(key, values), "summary",
                             json_object_get(last, "what"), "fix", json_object_get(last, "mend")));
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
