#include "client/lib/output/shape_summary.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"
#include "proto/base/text.h"

static enum summary_action action_named(const char *name)
{
    for (int action = SUMMARY_REMOVED; action <= SUMMARY_ADDED; action++) {
        if (strcmp(summary_action_name((enum summary_action)action), name) == 0) {
            return (enum summary_action)action;
        }
    }
    return SUMMARY_CHANGED;
}

/* Takes the entry over, and returns it. */
static json_t *insert(json_t *summary, json_t *entry)
{
    json_t *list = json_object_get(summary, SUMMARY_KEY);
    const enum summary_action action = action_named(fly_json_text(entry, "action"));
    size_t at = json_array_size(list);

    while (at > 0 && action_named(fly_json_text(json_array_get(list, at - 1), "action")) > action) {
        at--;
    }
    FLY_CHECK(json_array_insert_new(list, at, entry) == 0);
    return entry;
}

static json_t *add_entry(json_t *summary, const struct summary_entry *e)
{
    json_t *entry = json_pack("{s:s,s:o,s:o,s:o,s:o}", "action", summary_action_name(e->action),
                              "kind", shape_text(e->kind), "service", shape_text(e->service),
                              "name", shape_text(e->name), "text", shape_text(e->text));

    if (e->audience != NULL) {
        (void)json_object_set_new(entry, "audience", json_string(e->audience));
    }
    return insert(summary, entry);
}

static void take(void *summary, const struct summary_entry *entry)
{
    (void)add_entry(summary, entry);
}

json_t *shape_summary_empty(void)
{
    json_t *summary = json_pack("{s:[],s:[]}", SUMMARY_KEY, SUMMARY_LIMITS_KEY);

    FLY_CHECK(summary != NULL);
    return summary;
}

json_t *shape_summary(const struct summary_app *before, const struct summary_app *after)
{
    json_t *summary = shape_summary_empty();

    summary_compare(before, after, take, summary);
    return summary;
}

json_t *shape_summary_in_cluster(const Fly__V1__App *before, const Fly__V1__App *after,
                                 bool lan_only)
{
    struct summary_app *sides = calloc(2, sizeof *sides);

    FLY_CHECK(sides != NULL);
    summary_describe(&sides[0], before, before != NULL ? before->current : NULL);
    summary_describe(&sides[1], after, after != NULL ? after->current : NULL);
    sides[1].lan_only = lan_only;
    json_t *summary = shape_summary(&sides[0], &sides[1]);
    free(sides);
    return summary;
}

json_t *shape_summary_of_stored(const Fly__V1__AppSummary *stored)
{
    json_t *summary = shape_summary_empty();

    for (size_t i = 0; stored != NULL && i < stored->n_differences; i++) {
        const Fly__V1__AppDifference *one = stored->differences[i];
        take(summary, &(struct summary_entry){.action = action_named(one->action),
                                              .kind = one->kind,
                                              .service = one->service,
                                              .name = one->name,
                                              .text = one->text});
    }
    if (stored != NULL && stored->omitted > 0 && stored->n_differences > 0) {
        shape_summary_limit(summary, "the history has no room for %u more", stored->omitted);
    } else if (stored != NULL && stored->omitted > 0) {
        shape_summary_limit(summary, "only users who may change the app see what changed");
    }
    return summary;
}

json_t *shape_summary_add(json_t *summary, struct summary_entry entry, const char *format, ...)
{
    char whole[2 * SUMMARY_TEXT_SIZE];
    char text[SUMMARY_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(whole, sizeof whole, format, arguments);
    va_end(arguments);
    fly_text_copy(whole, text, sizeof text, FLY_TEXT_LINE);
    entry.text = text;
    return add_entry(summary, &entry);
}

void shape_summary_limit(json_t *summary, const char *format, ...)
{
    json_t *limits = json_object_get(summary, SUMMARY_LIMITS_KEY);
    char text[SUMMARY_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    json_t *limit = shape_text(text);
    for (size_t i = 0; i < json_array_size(limits); i++) {
        if (json_equal(json_array_get(limits, i), limit)) {
            json_decref(limit);
            return;
        }
    }
    (void)json_array_append_new(limits, limit);
}

void shape_summary_extend(json_t *summary, const json_t *more)
{
    const json_t *entries = json_object_get(more, SUMMARY_KEY);
    const json_t *limits = json_object_get(more, SUMMARY_LIMITS_KEY);

    for (size_t i = 0; i < json_array_size(entries); i++) {
        (void)insert(summary, json_incref(json_array_get(entries, i)));
    }
    for (size_t i = 0; i < json_array_size(limits); i++) {
        shape_summary_limit(summary, "%s", json_string_value(json_array_get(limits, i)));
    }
}

json_t *shape_summary_into(json_t *result, json_t *summary)
{
    (void)json_object_update_new(result,
                                 summary != NULL ? json_incref(summary) : shape_summary_empty());
    return result;
}

json_t *shape_summary_names(const json_t *summary, enum summary_action action, const char *kind)
{
    const json_t *entries = json_object_get(summary, SUMMARY_KEY);
    json_t *names = json_array();
    json_t *seen = json_object();

    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *one = json_array_get(entries, i);
        if (action_named(fly_json_text(one, "action")) == action &&
            strcmp(fly_json_text(one, "kind"), kind) == 0 &&
            json_object_get(seen, fly_json_text(one, "name")) == NULL) {
            (void)json_object_set_new(seen, fly_json_text(one, "name"), json_true());
            (void)json_array_append(names, json_object_get(one, "name"));
        }
    }
    json_decref(seen);
    return names;
}

void shape_summary_store(const json_t *summary, struct summary_stored *out)
{
    const json_t *entries = json_object_get(summary, SUMMARY_KEY);

    summary_stored_init(out);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *one = json_array_get(entries, i);
        summary_stored_add(
            out, &(struct summary_entry){.action = action_named(fly_json_text(one, "action")),
                                         .kind = fly_json_text(one, "kind"),
                                         .service = fly_json_text(one, "service"),
                                         .name = fly_json_text(one, "name"),
                                         .text = fly_json_text(one, "text")});
    }
}
