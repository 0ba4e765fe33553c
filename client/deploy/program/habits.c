#include "client/deploy/program/habits.h"

#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/release_files.h"
#include "client/source/detect/short_tags.h"

#define HABITS_MEMBER "habits"

/* Only the image knows. Without a replica to ask, the rule that built the image applies again. */
static bool has_unrecorded_short_tags(const struct deploy *d)
{
    enum { ON = 11, OFF = 10 };
    char *words[] = {"sh", "-c",
                     ("case $(cat \"$PHP_INI_DIR/conf.d/environment.ini\") in "
                      "*short_open_tag=On*) exit 11;; ?*) exit 10;; esac"),
                     NULL};
    const int code = deploy_files_ask(&d->target, words);

    return code == ON || (code != OFF && short_tags_were_detected(d->plan.source.path));
}

/* Images of 0.14.0 have neither setting. 0.15.0 added both, and began to record its builds. */
static void infer_php(const struct deploy *d, json_t *habits)
{
    const bool has_rules = json_object_get(d->inherit.record, BUILT_MEMBER) != NULL;

    (void)json_object_set_new(habits, APP_DENY_HASHES, json_boolean(has_rules));
    (void)json_object_set_new(habits, APP_SHORT_TAGS,
                              json_boolean(has_rules && has_unrecorded_short_tags(d)));
}

void habits_inherit(struct deploy *d, bool is_new)
{
    struct app *app = &d->plan.app;

    app->is_new = is_new;
    if (is_new) {
        return;
    }
    (void)json_object_update(app->habits, json_object_get(d->inherit.record, HABITS_MEMBER));
    if (app->language == APP_PHP && json_object_get(app->habits, APP_SHORT_TAGS) == NULL &&
        json_object_get(d->plan.runtime.earlier, runtimes[APP_PHP].program) != NULL) {
        infer_php(d, app->habits);
    }
}

void habits_record(struct deploy *d)
{
    struct variables *variables = &d->target.processes[0].program->variables;
    json_t *record = record_read(variables);

    if (record != NULL && json_object_size(d->plan.app.habits) > 0) {
        (void)json_object_set(record, HABITS_MEMBER, d->plan.app.habits);
        record_replace(variables, record);
    }
    json_decref(record);
}
