/* flyrpc apps outdated - compares the images that apps run with what their tags name now. */
#include <stdio.h>
#include <string.h>

#include "client/apps/app_list.h"
#include "client/cli/arguments.h"
#include "client/cli/node_command.h"
#include "client/cli/print.h"
#include "client/command/apps/app_commands.h"
#include "client/command/apps/orders.h"
#include "client/deploy/deploy_target.h"
#include "client/deploy/kept/record.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/source/image/edge_fetch.h"
#include "client/source/image/pulled.h"
#include "client/source/image/registry.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"

struct survey {
    struct command *command;
    json_t *images;
    json_t *verdicts; /* by name, architecture and digest, so that each is looked up once */
    size_t moved;
    size_t unknown;
    bool incomplete; /* an app could not be read */
};

static const char *text_in(const json_t *object, const char *name)
{
    return fly_json_text(object, name);
}

static json_t *make_verdict(const char *state, const char *latest, const char *cause)
{
    return json_pack("{s:s,s:s?,s:o}", "state", state, "latest_digest", latest, "cause",
                     cause != NULL ? shape_text(cause) : json_null());
}

/* A release of 0.13 has no digest for a single image, but its origin shows that a registry had it.
 */
static bool was_deployed_by_name(const struct deploy_target *t, const char *name)
{
    json_t *record = record_read(&t->previous->variables);
    const bool by_name = strncmp(text_in(record, "origin"), "image ", strlen("image ")) == 0 &&
                         strcmp(t->of.source, name) == 0 && !image_is_file(name);

    json_decref(record);
    return by_name;
}

static json_t *ask_registry(const struct image *image, const char *arch)
{
    static struct image latest;
    const struct manifest_wish wish = {.arch = arch[0] != '\0' ? arch : image_own_arch()};
    struct fly_error error = {0};
    json_t *verdict = NULL;

    if (registry_check(image, &wish, &latest, &error) != FLY_OK) {
        verdict = make_verdict("unknown", NULL, error.text);
    } else if (image->manifest[0] != '\0' ? strcmp(image->manifest, latest.manifest) == 0
                                          : pulled_same_layers(image, &latest)) {
        verdict = make_verdict("current", latest.manifest, NULL);
    } else {
        verdict = make_verdict("moved", latest.manifest, NULL);
    }
    image_fini(&latest);
    return verdict;
}

/* The caller frees the verdict. */
static json_t *judge(const struct survey *s, const struct deploy_target *t,
                     const struct image *image, const char *arch)
{
    char key[IMAGE_NAME_MAX + IMAGE_DIGEST_TEXT_SIZE + 2 * FLY_NAME_SIZE];

    if (strchr(image->name, '@') != NULL) {
        return make_verdict("pinned", NULL, NULL);
    }
    if (image->manifest[0] == '\0' && !was_deployed_by_name(t, image->name)) {
        return make_verdict("untracked", NULL, NULL);
    }
    (void)snprintf(key, sizeof key, "%s %s %s", image->name, arch,
                   image->manifest[0] != '\0' ? image->manifest : t->name);
    if (json_object_get(s->verdicts, key) == NULL) {
        edge_fetch_allow(&s->command->session);
        (void)json_object_set_new_nocheck(s->verdicts, key, ask_registry(image, arch));
    }
    return json_incref(json_object_get(s->verdicts, key));
}

static void add_process(struct survey *s, const struct deploy_target *t,
                        const struct deploy_process *process)
{
    static struct image image;
    const struct program *program = process->program;

    pulled_read_identity(&image, &program->workload);
    json_t *verdict = judge(s, t, &image, program->arch != NULL ? program->arch : "");
    json_t *entry = json_pack("{s:o,s:o,s:o,s:s?}", "app", shape_text(t->name), "process",
                              shape_text(process->name), "image", shape_text(image.name), "digest",
                              image.manifest[0] != '\0' ? image.manifest : NULL);

    (void)json_object_update_new(entry, verdict);
    s->moved += strcmp(text_in(entry, "state"), "moved") == 0;
    s->unknown += strcmp(text_in(entry, "state"), "unknown") == 0;
    (void)json_array_append_new(s->images, entry);
}

/* Unless the app is `named`, one that the user may not change is left out. */
static int add_app(struct survey *s, const char *owner, const char *name, bool named)
{
    struct deploy_target *t = deploy_allocate(sizeof *t);

    deploy_target_init(t, s->command, name);
    (void)fly_copy_string(t->owner, sizeof t->owner, owner);
    int code = deploy_target_read(t, DEPLOY_TO_READ);
    if (code != EXIT_DONE || (!named && t->process_count == 0)) {
        return code;
    }
    code = deploy_target_require(t);
    code = code == EXIT_DONE ? deploy_target_load(t) : code;
    for (size_t i = 0; code == EXIT_DONE && i < t->process_count && !session_interrupted(); i++) {
        if (t->processes[i].program->workload.image != NULL) {
            add_process(s, t, &t->processes[i]);
        }
    }
    return code;
}

static int add_all(struct survey *s)
{
    const bool json = s->command->json;
    struct app_list list = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (app_list_all(s->command, &list, &failure) != FLY_OK) {
        code = command_fail(s->command, &failure);
    } else if (list.missing[0] != '\0') {
        command_say(s->command, "incomplete result: %s does not answer", list.missing);
        s->incomplete = true;
    }
    s->command->json = false; /* the failure of one app is not the result */
    for (size_t i = 0; code == EXIT_DONE && i < list.count && !session_interrupted(); i++) {
        const Fly__V1__App *app = list.apps[i]->app;
        if (add_app(s, app->owner, app->name, false) != EXIT_DONE) {
            command_say(s->command, "incomplete result: %s cannot be read", app->name);
            s->incomplete = true;
        }
    }
    s->command->json = json;
    failure_fini(&failure);
    app_list_fini(&list);
    return code;
}

static void put_table(const struct survey *s)
{
    static const struct table_column columns[] = {
        {"APP", false}, {"PROCESS", false}, {"IMAGE", false}, {"TAG", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    const json_t *entry = NULL;
    size_t i = 0;

    TABLE_RANK(table, "IMAGE");
    json_array_foreach(s->images, i, entry)
    {
        FLY_CHECK(table_add(
            table, (const char *const[]){text_in(entry, "app"), text_in(entry, "process"),
                                         text_in(entry, "image"), text_in(entry, "state")}));
    }
    table_finish(table, stdout);
    (void)fflush(stdout);
    if (s->moved > 0) {
        command_say(s->command, "to update an app, deploy it again with '--pull always'");
    }
}

static int put_result(const struct survey *s)
{
    const json_t *entry = NULL;
    size_t i = 0;

    if (s->command->json) {
        command_put_json(
            json_pack("{s:I,s:O}", "moved", (json_int_t)s->moved, "images", s->images));
    } else {
        put_table(s);
    }
    json_array_foreach(s->images, i, entry)
    {
        if (text_in(entry, "cause")[0] != '\0') {
            command_say(s->command, "incomplete result: %s %s", text_in(entry, "image"),
                        text_in(entry, "cause"));
        }
    }
    return s->unknown > 0 || s->incomplete ? EXIT_TRY_AGAIN : EXIT_DONE;
}

static int run(struct command *command)
{
    struct survey survey = {.command = command, .images = json_array(), .verdicts = json_object()};
    const char *name = command->word_count > 0 ? command_plain(command->words[0]) : NULL;

    if (name != NULL && name[0] == '\0') {
        command_usage("the app's name is empty");
    }
    int code = name != NULL ? add_app(&survey, "", name, true) : add_all(&survey);
    if (code == EXIT_DONE) {
        code = session_interrupted() ? EXIT_INTERRUPTED : put_result(&survey);
    }
    json_decref(survey.images);
    json_decref(survey.verdicts);
    return command_end(command, code);
}

int apps_outdated_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc apps outdated",
        .args_doc = "[APP]",
        .doc = "Checks whether the tags of the images that apps run have moved.\v"
               "A tag is current, moved, pinned by a digest, or unknown. An image that was built "
               "or read from a file is untracked. Exit code 75 means that a registry or a host "
               "gave no answer.",
        .words_max = 1,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    return run(&command);
}

int outdated_order_main(const Fly__V1__StartDeployRequest *order)
{
    struct command command;

    command_begin_for_node(&command, "flyrpc apps outdated", order->app);
    return run(&command);
}
