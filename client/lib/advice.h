/*
 * advice - words a recommendation for the place where the user can follow it.
 *
 * A piece of advice is a setting with a value, or an action with a subject. A message never spells
 * the option that it recommends, and inserts the rendered advice as a noun instead:
 *
 *   command_say(command, "deploy it with %s", ADVISE_SETTING("runtime", "image"));
 *
 *   a terminal      --runtime image
 *   a push          `runtime = "image"` at the top of flylight.toml
 *   the dashboard   the setting "Runtime: image"
 */
#ifndef FLY_CLIENT_LIB_ADVICE_H
#define FLY_CLIENT_LIB_ADVICE_H

#include <jansson.h>
#include <stdbool.h>

enum { ADVICE_TEXT_SIZE = 1024 };

enum advice_entrance {
    ADVICE_COMMAND_LINE, /* the default */
    ADVICE_PUSH,
    ADVICE_BRANCH, /* a followed branch */
    ADVICE_FORM,   /* the dashboard, or another user of the HTTP API */
};

/* What a user can do besides giving an app a setting. */
enum advice_action {
    ADVICE_CHOOSE_NAME,
    ADVICE_CHOOSE_URL_SECRET,
    ADVICE_CHOOSE_BACKUP,
    ADVICE_OVERWRITE,
    ADVICE_SKIP_EXISTING,
    ADVICE_INCLUDE_DATABASES,
    ADVICE_RESTORE_VOLUME,
    ADVICE_RESTORE_EACH_APP,
    ADVICE_RESTORE_AS_COPY,
    ADVICE_COPY_EACH_APP,
    ADVICE_CHOOSE_BACKUP_NODE,
    ADVICE_CHANGE_SECRET,
    /* The subject of these is an app. */
    ADVICE_RESTORE_APP,
    ADVICE_RESTORE_APP_AND_DATABASES,
    ADVICE_COPY_APP,
    ADVICE_FINISH_RESTORE,
    ADVICE_ABANDON_RESTORE,
    /* The subject is the target of `flyrpc credentials set`, with its options. */
    ADVICE_SET_CREDENTIAL,
    ADVICE_ACTION_COUNT,
};

struct advice_text {
    char text[ADVICE_TEXT_SIZE];
};

/* A process serves one user, so these two apply to all of its advice. */
void advice_set_entrance(enum advice_entrance entrance);
/* Whether the app is a Compose project, whose settings are in its Compose file. */
void advice_set_project(bool is_project);
bool advice_has_command_line(void);
bool advice_is_for_branch(void);

/* `name` is a row of app_settings.h. `value` is NULL for a flag, or if the user chooses it. */
struct advice_text advice_of_setting(const char *name, const char *value);
/* The same with an array of texts. */
struct advice_text advice_of_values(const char *name, const json_t *values);
/* `subject` is NULL if the action has none. */
struct advice_text advice_of_action(enum advice_action action, const char *subject);

/* These texts last only until the end of the statement. */
#define ADVISE_SETTING(name, value) (advice_of_setting(name, value).text)
#define ADVISE_ACTION(action) (advice_of_action(action, NULL).text)
#define ADVISE_ACTION_ON(action, subject) (advice_of_action(action, subject).text)

#endif
