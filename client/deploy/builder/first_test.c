#include "client/deploy/builder/first_test.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/advice.h"

static bool has_own_check(const struct app *app, const Fly__V1__Workload *w)
{
    return app->check.declared || (w->health[0] != '\0' && strcmp(w->health, "any") != 0) ||
           (w->check != NULL && w->check->n_command > 0);
}

/* A ready-made image or the user's own command may be any server, even one that answers with errors
 * until somebody has set it up. */
enum first_answer first_test_choose(const struct app *app, const Fly__V1__Workload *workload)
{
    const bool detected =
        (app->kind == APP_PROGRAM || app->kind == APP_BUILD) && app->command == NULL;

    if (!detected || has_own_check(app, workload)) {
        return FIRST_ANSWER_UNTESTED;
    }
    return app->host_names == APP_HOST_NAMES_MISSING ? FIRST_ANSWER_KNOWN_HOST
                                                     : FIRST_ANSWER_NO_ERROR;
}

const char *first_test_hint(Fly__V1__Cause cause, char out[static RPC_TEXT_SIZE])
{
    if (cause == CAUSE(HOST_NAME_REJECTED)) {
        (void)snprintf(out, RPC_TEXT_SIZE,
                       "add the host name of the app's address, or '.localhost' and '.local', to "
                       "ALLOWED_HOSTS; to add a domain afterwards instead, deploy with %s",
                       ADVISE_SETTING("health", "tcp"));
        return out;
    }
    (void)snprintf(
        out, RPC_TEXT_SIZE,
        "the app may need a secret, a database, or a release command that creates its tables; "
        "to deploy it as it is, as before `flyrpc databases add postgres --to APP`, use %s or "
        "declare a health check in flylight.toml",
        ADVISE_SETTING("health", "tcp"));
    return out;
}
