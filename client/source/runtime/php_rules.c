#include "client/source/runtime/php_rules.h"

#include <fnmatch.h>
#include <limits.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/source/detect/app_parts.h"
#include "client/source/detect/short_tags.h"
#include "proto/base/check.h"

struct search {
    struct app *app;
    const char *folder;
    regex_t pattern;
    char text[APP_FILE_MAX];
};

/* Apache answers 404 for hidden files. */
static bool is_served(const char *root, const char *path)
{
    size_t size = strlen(root);

    while (size > 0 && root[size - 1] == '/') {
        size--;
    }
    if (size > 0 && (strncmp(path, root, size) != 0 || path[size] != '/')) {
        return false;
    }
    return (path[size] != '.' && strstr(path + size, "/.") == NULL) ||
           strstr(path, ".well-known/") != NULL;
}

static enum fly_status note_hash(void *user, const FTSENT *entry, const char *path)
{
    struct search *s = user;
    struct fly_error ignored = {0};
    char marker[PATH_MAX];

    if ((entry->fts_info != FTS_F && entry->fts_info != FTS_SL) ||
        entry->fts_statp->st_size > SEARCHED_BYTES || !is_served(s->app->document_root, path) ||
        fnmatch("*.@(" SEARCHED_ENDINGS ")", entry->fts_name, FNM_EXTMATCH | FNM_CASEFOLD) != 0) {
        return FLY_OK;
    }
    (void)snprintf(marker, sizeof marker, "%s.public", path);
    if (!app_has(s->folder, marker) && app_read(s->folder, path, s->text, &ignored) == FLY_OK &&
        regexec(&s->pattern, s->text, 0, NULL, 0) == 0) {
        app_note(&(struct app_file){.app = s->app, .name = path}, 0, "%s",
                 php_rules_have(s->app, APP_DENY_HASHES)
                     ? "Apache answers 403 for this file, which has a password "
                       "hash: " PASSWORD_HASH_ADVICE
                     : "this file has a password hash, and as in the current release, Flylight "
                       "does not refuse it: set " APP_DENY_HASHES
                       " under [build] in flylight.toml");
    }
    return FLY_OK;
}

static void note_hashes(struct app *app, const struct context *context)
{
    struct search *s = malloc(sizeof *s);
    struct fly_error ignored = {0}; /* the build reports it */

    FLY_CHECK(s != NULL);
    s->app = app;
    s->folder = context->root;
    FLY_CHECK(regcomp(&s->pattern, PASSWORD_HASH_PATTERN, REG_EXTENDED | REG_ICASE | REG_NOSUB) ==
              0);
    (void)context_walk(context, note_hash, s, &ignored);
    regfree(&s->pattern);
    free(s);
}

static void take_stated(struct app *app, const char *rule, bool applies)
{
    const json_t *setting = json_object_get(app->build_settings, rule);
    const char *place = json_string_value(json_object_get(setting, "place"));

    if (setting != NULL && applies) {
        (void)json_object_set(app->habits, rule, json_object_get(setting, "value"));
    } else if (setting != NULL) {
        app_note(&(struct app_file){.app = app, .name = place}, 0,
                 "build.%s is ignored: it applies only to a PHP image that Flylight generates",
                 rule);
    }
}

void php_rules_choose(struct app *app, const struct context *context)
{
    const bool applies = app->generated && app->language == APP_PHP;

    take_stated(app, APP_SHORT_TAGS, applies);
    take_stated(app, APP_DENY_HASHES, applies);
    if (!applies) {
        return;
    }
    if (json_object_get(app->habits, APP_SHORT_TAGS) == NULL) {
        (void)json_object_set_new(app->habits, APP_SHORT_TAGS,
                                  json_boolean(short_tags_are_needed(context->root)));
    }
    if (json_object_get(app->habits, APP_DENY_HASHES) == NULL) {
        (void)json_object_set_new(app->habits, APP_DENY_HASHES, json_true());
    }
    if (!php_rules_have(app, APP_SHORT_TAGS)) {
        short_tags_note_off(app, context->root);
    }
    const bool is_stated = json_object_get(app->build_settings, APP_DENY_HASHES) != NULL;
    if ((php_rules_have(app, APP_DENY_HASHES) || !is_stated) &&
        app_runs(app, "apache2-foreground")) {
        note_hashes(app, context);
    }
}

bool php_rules_have(const struct app *app, const char *rule)
{
    return json_is_true(json_object_get(app->habits, rule));
}
