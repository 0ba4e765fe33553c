#include "client/apps/app_word.h"

#include <string.h>

#include "client/apps/app_service.h"
#include "client/cli/vm_word.h"
#include "client/lib/input/nametext.h"

/* Another user's app counts only if lists show it. */
static bool is_unknown(const struct app_view *view)
{
    return !app_is_listed(view->app) && (view->app->revision == 0 || !view->got->may_change);
}

int app_word(struct command *command, struct app_view *view)
{
    const char *word = command->words[0];
    struct fly_error error = {0};
    struct failure failure = {0};
    char name[FLY_NAME_SIZE];
    int code = EXIT_DONE;

    if (strncmp(word, "vm/", 3) == 0 || nametext_read(word, name, &error) != FLY_OK ||
        command_word_is_id(command, 0)) {
        return EXIT_DONE;
    }
    const enum fly_status status = app_try_get(command, "", name, view, &failure);
    if (status == FLY_OK && is_unknown(view)) {
        app_view_fini(view);
    } else if (status != FLY_OK && status != FLY_PERMISSION_DENIED &&
               status != FLY_INVALID_ARGUMENT) {
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    return code;
}

int app_word_existing(struct command *command, struct app_view *view, const char **service)
{
    *service = app_service_take(command, NULL);
    const int code = app_word(command, view);

    if (!app_is_listed(view->app)) {
        app_view_fini(view);
    }
    return code == EXIT_DONE && *service != NULL && view->app == NULL
               ? app_fail_missing(command, command->words[0])
               : code;
}
