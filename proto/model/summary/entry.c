/* entry - looks things up in an app, and passes the entries of a summary on. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/text.h"
#include "proto/model/summary/parts.h"

const char *summary_action_name(enum summary_action action)
{
    static const char *const names[] = {"removed", "ignored", "changed", "added"};

    return names[action];
}

const struct summary_process *summary_find(const struct summary_app *app, const char *name)
{
    for (size_t i = 0; i < app->count; i++) {
        if (strcmp(app->processes[i].name, name) == 0) {
            return &app->processes[i];
        }
    }
    return NULL;
}

const Fly__V1__Variable *summary_variable(const struct summary_process *p, const char *name)
{
    for (size_t i = 0; p != NULL && i < p->env_count; i++) {
        if (strcmp(p->env[i]->name, name) == 0) {
            return p->env[i];
        }
    }
    return NULL;
}

/* FLYLIGHT_ENV lists the names, with spaces between them. */
bool summary_persists(const struct summary_process *p, const char *name)
{
    const Fly__V1__Variable *list = summary_variable(p, "FLYLIGHT_ENV");
    const char *at = list != NULL ? list->value : "";

    for (size_t size = 0; *at != '\0'; at += size + (at[size] != '\0')) {
        size = strcspn(at, " ");
        if (size == strlen(name) && strncmp(at, name, size) == 0) {
            return true;
        }
    }
    return false;
}

bool summary_has_name(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

bool summary_is_deep(const struct comparison *c)
{
    return (c->was == NULL || c->was->workload != NULL) &&
           (c->is == NULL || c->is->workload != NULL);
}

void summary_report(const struct comparison *c, struct summary_entry entry, const char *format, ...)
{
    char whole[2 * SUMMARY_TEXT_SIZE];
    char text[SUMMARY_TEXT_SIZE];
    va_list arguments;

    if (entry.action != c->pass) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(whole, sizeof whole, format, arguments);
    va_end(arguments);
    fly_text_copy(whole, text, sizeof text, FLY_TEXT_LINE);
    entry.text = text;
    entry.service = c->service;
    entry.before = c->was;
    entry.after = c->is;
    c->take(c->user, &entry);
}

void summary_report_worded(const struct comparison *c, struct summary_setting stored,
                           struct summary_setting worded)
{
    const char *subject = c->service[0] != '\0' ? c->service : "the app";
    struct summary_entry entry = SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", stored.name);

    entry.from = stored.from[0] != '\0' ? stored.from : NULL;
    entry.to = stored.to[0] != '\0' ? stored.to : NULL;
    if (strcmp(stored.from, stored.to) == 0) {
        return;
    }
    if (entry.from == NULL) {
        entry.action = SUMMARY_ADDED;
        summary_report(c, entry, "%s gets the setting %s: %s", subject, worded.name, worded.to);
    } else if (entry.to == NULL) {
        entry.action = SUMMARY_REMOVED;
        summary_report(c, entry, "%s drops the setting %s, which was %s", subject, worded.name,
                       worded.from);
    } else {
        summary_report(c, entry, "%s changes its %s from %s to %s", subject, worded.name,
                       worded.from, worded.to);
    }
}

void summary_report_setting(const struct comparison *c, const char *name, const char *from,
                            const char *to)
{
    const struct summary_setting setting = {name, from, to};

    summary_report_worded(c, setting, setting);
}
