#include "client/apps/first_deploy.h"

#include "client/apps/app_databases.h"
#include "client/apps/app_directory.h"
#include "client/cli/print.h"

bool first_deploy_was_tried(const struct command *command, const Fly__V1__App *app)
{
    const Fly__V1__HelloReply *hello = command->session.hello;

    if (app->preset != NULL ||
        (app->n_history > 0 &&
         app->history[0]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED)) {
        return true;
    }
    json_t *mark = hello != NULL ? app_directory_mark_of(hello->cluster, app->name) : NULL;
    const bool is_marked = mark != NULL && app_directory_is_marked(mark, app);
    json_decref(mark);
    return is_marked;
}

void first_deploy_say_awaited(const struct command *command, const Fly__V1__App *app)
{
    char names[RPC_TEXT_SIZE];

    if (app->preset != NULL) {
        command_say(command, "%s awaits its first good release%s%s: deploy it again", app->name,
                    app->preset->n_links > 0 ? ", with the database " : "",
                    app_databases_join(app->preset->links, app->preset->n_links, names));
    }
}
