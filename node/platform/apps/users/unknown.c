#include "node/platform/apps/users/unknown.h"

#include <string.h>

#include "node/auth/auth.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/apps/records/apps.h"
#include "proto/model/app/app_life.h"

static bool owns_an_app(const struct front *f, const char *user)
{
    for (size_t i = 0; i < apps_count(f); i++) {
        if (app_holds_name(apps_at(f, i)) && strcmp(apps_at(f, i)->owner, user) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_known(const struct front *f, const char *user)
{
    const struct token_book *book = front_tokens_book(f);
    const bool was_removed = token_book_find(book, TOKEN_NOTE_SUBJECT, user) != NULL;

    return token_book_has_token(book, user) || (!was_removed && owns_an_app(f, user));
}

void unknown_users_find(const struct front *f, const char *caller, Fly__V1__AppStatus *status,
                        struct pool *pool)
{
    const Fly__V1__App *app = status->app;

    status->unknown_collaborators = (char **)pool_take(pool, app->n_collaborators, sizeof(char *));
    for (size_t i = 0; i < app->n_collaborators; i++) {
        char *user = app->collaborators[i];
        if (strcmp(user, caller) != 0 && !is_known(f, user)) {
            status->unknown_collaborators[status->n_unknown_collaborators++] = user;
        }
    }
}
