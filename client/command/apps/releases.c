/* flyrpc releases - lists the releases that hosts keep of an app. */
#include <stdio.h>

#include "client/apps/app_argument.h"
#include "client/cli/dispatch.h"
#include "client/cli/near_app.h"
#include "client/cli/print.h"
#include "client/cli/usage.h"
#include "client/cli/vm_word.h"
#include "client/command/apps/release_change.h"
#include "client/deploy/deploy_target.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static uint32_t count_replicas(const struct deploy_target *t, const struct deploy_release *one)
{
    const struct deploy_releases *of = &t->releases;
    uint32_t count = app_service_is_project(t->live) ? 0 : one->vms;

    if (app_service_is_project(t->live)) { /* unchanged services have older replicas */
        for (size_t i = 0; i < t->view.status->n_replicas; i++) {
            const Fly__V1__AppReplica *r = t->view.status->replicas[i];
            count +=
                one->number == (app_service_has_replica(t->live, r) ? t->live->number : r->release);
        }
        return count;
    }
    for (size_t i = 0; i < of->other_count; i++) {
        count += deploy_release_has(one, &of->others[i]) ? of->others[i].vms : 0;
    }
    return count;
}

/* The history no longer has the event of an old release. */
static const char *describe(const Fly__V1__App *app, uint32_t number,
                            char change[static RELEASE_CHANGE_SIZE])
{
    if (!release_change_find(app, number, change)) {
        return "-";
    }
    return change[0] != '\0' ? change : "deploy";
}

/* Hosts drop a release that has failed, so only the history has it. A later good release
 * makes the failure irrelevant. */
static void say_failures(const struct deploy_target *t)
{
    const Fly__V1__App *app = t->view.app;

    for (size_t i = 0; app != NULL && i < app->n_history; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED ||
            event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED) {
            return;
        }
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED) {
            command_say(t->command, "%s", event->text);
        }
    }
}

static void put_table(const struct deploy_target *t)
{
    const struct deploy_releases *of = &t->releases;
    static const struct table_column columns[] = {{"RELEASE", true},
                                                  {"DEPLOYED", false},
                                                  {"FROM", false},
                                                  {"REPLICAS", true},
                                                  {"CHANGE", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char number[16];
    char copies[16];
    char change[RELEASE_CHANGE_SIZE];
    char time[FLY_TIME_TEXT_SIZE];

    TABLE_RANK(table, "FROM", "REPLICAS");
    table_set_content(table, "DEPLOYED", TABLE_TIMES);
    table_set_content(table, "FROM", TABLE_SENTENCES);
    table_set_content(table, "CHANGE", TABLE_SENTENCES);
    for (size_t i = 0; i < of->count; i++) {
        const struct deploy_release *one = &of->list[i];
        (void)snprintf(number, sizeof number, "%u", one->number);
        (void)snprintf(copies, sizeof copies, "%u", count_replicas(t, one));
        fly_time_format(one->time_ms, time);
        FLY_CHECK(
            table_add(table, (const char *const[]){number, time, one->source, copies,
                                                   describe(t->view.app, one->number, change)}));
    }
    table_finish(table, stdout);
    (void)fflush(stdout);
    say_failures(t);
}

static void put_json(const struct deploy_target *t)
{
    const struct deploy_releases *of = &t->releases;
    char time[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < of->count; i++) {
        const struct deploy_release *one = &of->list[i];
        fly_time_format(one->time_ms, time);
        command_put_json_element(
            json_pack("{s:i,s:s,s:s,s:i,s:s?,s:s?}", "release", (int)one->number, "deployed_at",
                      time, "from", one->source, "copies", (int)count_replicas(t, one),
                      "repository", one->address[0] != '\0' ? one->address : NULL, "branch",
                      one->branch[0] != '\0' ? one->branch : NULL),
            i);
    }
    command_end_json_elements(of->count);
}

/* `releases list [APP]` is the same as `releases [APP]`, unless an app is called list. */
static const char *find_app(struct command *command, const struct command_spec *spec)
{
    if (command->word_count > 0 && command_is_list_word(command->words[0]) &&
        (command->word_count > 1 || !app_argument_may_be_app(command, command->words[0]))) {
        command->words[0] = command->words[1];
        command->word_count--;
    }
    if (command->word_count > 1) {
        usage_refuse_word(spec, command->words[1]);
    }
    return app_argument.find(command, spec);
}

#define RESERVATION_HINT "to give a reservation back, run 'flyrpc destroy %.63s'"

COMMAND_MAIN(command_releases)
{
    static struct deploy_target target;
    const struct deploy_releases *releases = &target.releases;
    const struct command_app argument = {.help = app_argument.help, .find = find_app};
    const struct command_spec spec = {
        .name = "flyrpc releases",
        .args_doc = "APP",
        .app = &argument,
        .doc = "Lists the releases of an app that are stored on its hosts.\v"
               "'flyrpc rollback APP' restores an earlier release.",
        .words_min = 1,
        .words_max = 2,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (command.word_count > 1 && !command_is_list_word(command.words[1])) {
        command_usage("too many arguments: the app is already %.80s", command.words[0]);
    }
    deploy_target_init(&target, &command, command_plain(command.words[0]));
    int code = deploy_target_read(&target, DEPLOY_TO_READ);
    const Fly__V1__App *app = target.view.app;
    if (code == EXIT_DONE && app != NULL && app_has_release(app) && !target.view.got->may_change) {
        code = app_fail_not_shared(&command, app);
    } else if (code == EXIT_DONE && releases->count == 0 && releases->missing[0] == '\0') {
        struct failure failure = {.status = FLY_INTERNAL, .connected = true, .sent = true};
        (void)snprintf(
            failure.message, sizeof failure.message,
            "no host stores a release of this app (%.63s): 'flyrpc apps' lists the running apps",
            target.name);
        if (command_word_is_reservation(&command, target.name)) {
            (void)snprintf(failure.message, sizeof failure.message,
                           "%.63s is not an app, and this command lists the releases of an app",
                           target.name);
            (void)snprintf(failure.hint, sizeof failure.hint, RESERVATION_HINT, target.name);
        } else {
            near_app_hint(&command, target.name, &failure);
        }
        code = command_fail(&command, &failure);
    } else if (code == EXIT_DONE) {
        command.json ? put_json(&target) : put_table(&target);
    }
    if (code == EXIT_DONE && releases->missing[0] != '\0') {
        command_say(&command, "incomplete result: %s does not answer", releases->missing);
        if (releases->count == 0 && command_word_is_reservation(&command, target.name)) {
            command_say(&command, "hint: " RESERVATION_HINT, target.name);
        }
        code = EXIT_TRY_AGAIN;
    }
    return command_end(&command, code);
}
