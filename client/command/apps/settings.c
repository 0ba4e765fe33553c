/* settings - `flyrpc apps settings` lists the value and the source of each setting of a process. */
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/cli/print.h"
#include "client/command/apps/app_commands.h"
#include "client/deploy/deploy_target.h"
#include "client/lib/output/text.h"
#include "client/lib/release/view.h"
#include "proto/base/check.h"

_Static_assert((int)RELEASE_PROCESSES_MAX >= (int)DEPLOY_PROCESSES_MAX, "a view has each process");

/* The view needs every process, because a value may contain the secret of another one. */
static json_t *describe(struct deploy_target *t)
{
    static struct release_view view;
    static Fly__V1__Workload variables[DEPLOY_PROCESSES_MAX];

    for (view.count = 0; view.count < t->process_count; view.count++) {
        const struct deploy_process *from = &t->processes[view.count];
        struct release_process *to = &view.processes[view.count];
        (void)fly_copy_string(to->name, sizeof to->name, from->name);
        to->workload = &from->program->workload;
        to->variables = &variables[view.count];
        to->variables->env = from->program->variables.list;
        to->variables->n_env = from->program->variables.count;
    }
    view.live = t->live;
    view.status = t->view.status;
    return release_view_settings(&view, &view.processes[deploy_target_chosen(t) - t->processes]);
}

static void print(const json_t *settings, bool has_image)
{
    static const struct table_column columns[] = {
        {.title = "SETTING"}, {.title = "SOURCE"}, {.title = "VALUE"}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    table_set_content(table, "VALUE", TABLE_SENTENCES);
    for (size_t i = 0; i < json_array_size(settings); i++) {
        const json_t *row = json_array_get(settings, i);
        const char *value = json_string_value(json_object_get(row, "value"));
        const char *source = json_string_value(json_object_get(row, "source"));
        const char *const cells[] = {json_string_value(json_object_get(row, "name")),
                                     source == NULL                             ? "unknown"
                                     : has_image && strcmp(source, "file") == 0 ? "file/image"
                                                                                : source,
                                     value != NULL ? value : "hidden: it contains a secret"};
        FLY_CHECK(table_add(table, cells));
    }
    table_finish(table, stdout);
}

int apps_settings_main(int argc, char **argv)
{
    static struct deploy_target target;
    static struct command command;
    const struct command_spec spec = {
        .name = "flyrpc apps settings",
        .args_doc = "APP[/SERVICE]",
        .app = &app_argument_or_service,
        .doc = "Lists the value of each setting in an app's live release, and its source.\v"
               "The source is an option, a file of the app or its image, or the default. It is "
               "unknown if the release does not record it. 'flyrpc apps set' changes a setting.",
        .words_min = 1,
        .words_max = 1};

    command_begin(&command, &spec, argc, argv);
    deploy_target_init_word(&target, &command, NULL);
    int code = deploy_target_read(&target, DEPLOY_TO_READ);
    code = code == EXIT_DONE ? deploy_target_require(&target) : code;
    if (code == EXIT_DONE && target.live == NULL) {
        code = command_fail_text(&command, "the app has no live release: deploy it first");
    }
    code = code == EXIT_DONE ? deploy_target_load(&target) : code;
    if (code == EXIT_DONE && command.json) {
        command_put_json(describe(&target));
    } else if (code == EXIT_DONE) {
        json_t *settings = describe(&target);
        print(settings, deploy_target_chosen(&target)->program->workload.image != NULL);
        json_decref(settings);
    }
    return command_end(&command, code);
}
