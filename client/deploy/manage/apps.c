/* flyrpc apps - what `flyrpc deploy` started: one line an app, whatever copies it has. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/deploy/deploy_copies.h"
#include "client/deploy/deploy_cron.h"
#include "client/deploy/deploy_releases.h"
#include "client/deploy/deploy_stop.h"
#include "client/health/app_state.h"
#include "client/lib/output/running.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"

struct app_copy {
    char name[FLY_NAME_SIZE];
    char id[VMID_TEXT_SIZE];
    struct release release;
    enum replica_state state;
};

/* One app in what is listed: `count` copies from `first` on, those of the latest release first. */
struct app_row {
    const struct app_copy *first;
    size_t count;
    size_t latest;   /* copies of that release */
    size_t well;     /* … that are */
    unsigned states; /* for app_state_name */
};

struct found {
    struct command *command;
    struct app_copy *copies;
    size_t count;
};

static bool take(void *user, const Fly__V1__Vm *vm)
{
    struct found *found = user;
    struct app_copy copy = {.state = app_state_of_replica(vm)};

    if (!release_of(vm->labels, &copy.release)) {
        return true;
    }
    (void)snprintf(copy.name, sizeof copy.name, "%s", vm->name);
    (void)snprintf(copy.id, sizeof copy.id, "%s", vm->id);
    found->copies = realloc(found->copies, (found->count + 1) * sizeof copy);
    FLY_CHECK(found->copies != NULL);
    found->copies[found->count++] = copy;
    return true;
}

static int by_name(const void *a, const void *b)
{
    const struct app_copy *x = a;
    const struct app_copy *y = b;
    const int order = strcmp(x->name, y->name);

    return order != 0 ? order : release_compare(&y->release, &x->release);
}

static struct app_row next_row(const struct found *found, size_t from)
{
    struct app_row row = {.first = &found->copies[from]};

    for (size_t i = from; i < found->count; i++) {
        const struct app_copy *copy = &found->copies[i];
        if (strcmp(copy->name, row.first->name) != 0) {
            break;
        }
        const bool latest = release_compare(&copy->release, &row.first->release) == 0;
        row.count++;
        row.latest += latest;
        row.well += latest && copy->state == REPLICA_HEALTHY;
        row.states |= 1U << copy->state;
    }
    return row;
}

static const char *words(const struct app_row *row)
{
    return app_state_name(row->states, row->count > row->latest);
}

static void put_table(const struct found *found)
{
    char address[DEPLOY_ADDRESS_SIZE];
    static const struct table_column columns[] = {{"NAME", false},
                                                  {"RELEASE", true},
                                                  {"REPLICAS", true},
                                                  {"STATE", false},
                                                  {"ADDRESS", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char release[16];
    char copies[32];

    for (size_t i = 0; i < found->count;) {
        const struct app_row row = next_row(found, i);
        (void)snprintf(release, sizeof release, "%u", row.first->release.number);
        (void)snprintf(copies, sizeof copies, "%zu", row.count);
        deploy_address(found->command, row.first->id, address);
        FLY_CHECK(table_add(
            table, (const char *const[]){row.first->name, release, copies, words(&row), address}));
        i += row.count;
    }
    table_finish(table, stdout);
}

static void put_json(const struct found *found)
{
    char address[DEPLOY_ADDRESS_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < found->count; count++) {
        const struct app_row row = next_row(found, i);
        deploy_address(found->command, row.first->id, address);
        command_put_json_element(json_pack("{s:s,s:i,s:i,s:i,s:s,s:s?}", "name", row.first->name,
                                           "release", (int)row.first->release.number, "copies",
                                           (int)row.count, "well", (int)row.well, "state",
                                           words(&row), "url", address[0] != '\0' ? address : NULL),
                                 count);
        i += row.count;
    }
    command_end_json_elements(count);
}

static const char no_app[] = "there is no app with this name: see 'flyrpc apps'";

static int say_missing(const struct command *command, const char *missing, int code)
{
    if (code != EXIT_DONE || missing[0] == '\0') {
        return code;
    }
    command_say(command, "incomplete result: slice %s does not answer", missing);
    return EXIT_TRY_AGAIN;
}

/* The caller's own app; an admin who has none of this name gets another user's. */
static int find_to_destroy(struct command *command, const char *name, struct deploy_copies *copies)
{
    static struct deploy_releases releases;
    int code = deploy_need_scope(command, TOKEN_SCOPE_DESTROY, "destroy", "destroy an app");

    code = code == EXIT_DONE ? deploy_copies_find(copies, command, name, NULL) : code;
    if (code != EXIT_DONE || copies->count > 0) {
        return code;
    }
    if (copies->other_deployed && (deploy_scopes(command) & TOKEN_SCOPE_ADMIN) == 0) {
        return deploy_refuse(command, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                             "the app %s belongs to %s: only its owner or an admin may destroy it",
                             name, copies->other);
    }
    if (copies->several_others) {
        return command_fail_text(command, "several users have an app of this name: `flyrpc list` "
                                          "shows their VMs, and `flyrpc destroy` takes an id");
    }
    if (copies->other_deployed) {
        return deploy_copies_find(copies, command, name, copies->other);
    }
    /* An app without replicas still has its settings and secrets. */
    code = say_missing(command, copies->missing, code);
    code = code == EXIT_DONE ? deploy_releases_find(&releases, command, name) : code;
    return code == EXIT_DONE && releases.count == 0 ? command_fail_text(command, no_app) : code;
}

static int destroy(int argc, char **argv)
{
    static struct deploy_copies copies;
    const struct command_spec spec = {
        .name = "flyrpc apps destroy",
        .example = "shop",
        .args_doc = "NAME",
        .doc = "Stops all replicas of an app gracefully and destroys them. Volumes are kept.",
        .words_min = 1,
        .words_max = 1,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    deploy_be_patient(&command);
    int code = find_to_destroy(&command, command_plain(command.words[0]), &copies);
    for (size_t i = 0; i < copies.count; i++) {
        copies.copies[i].ends = true;
    }
    if (code == EXIT_DONE && (deploy_scopes(&command) & TOKEN_SCOPE_RUN) == 0) {
        command_say(&command, "not waiting for the programs to stop: that needs the scope run");
        code = deploy_destroy(&command, copies.copies, copies.count);
    } else if (code == EXIT_DONE) {
        code = deploy_retire(&command, copies.copies, copies.count, NULL);
    }
    if (code == EXIT_DONE) {
        deploy_releases_drop(&command, &copies, 0, 0);
        (void)deploy_cron_plan(&command, copies.subject, copies.app, NULL);
    }
    if (code == EXIT_DONE && command.json) {
        command_put_json(
            json_pack("{s:s,s:i}", "name", copies.app, "destroyed", (int)copies.count));
    } else if (code == EXIT_DONE) {
        command_put_line("destroyed", copies.app);
    }
    if (code == EXIT_DONE && copies.missing[0] != '\0') {
        command_say(&command, "slice %s does not answer: any replicas there remain",
                    copies.missing);
    }
    return command_end(&command, code);
}

/* --- the copies of one --- */

struct listed {
    const char *app;
    struct table *table;
    size_t count;
    bool json;
};

static bool put_copy(void *user, const Fly__V1__Vm *vm)
{
    struct listed *listed = user;
    const struct running running = running_of_vm(vm);
    char state[SHAPE_VM_WORDS_SIZE];
    char number[16];
    struct release release;

    if (strcmp(vm->name, listed->app) != 0 || !release_of(vm->labels, &release)) {
        return true;
    }
    shape_vm_words(&running, state);
    if (listed->json) {
        command_put_json_element(json_pack("{s:s,s:i,s:s,s:s,s:s}", "id", vm->id, "release",
                                           (int)release.number, "state", state, "region",
                                           vm->region, "machine", vm->machine),
                                 listed->count);
    } else {
        (void)snprintf(number, sizeof number, "%u", release.number);
        FLY_CHECK(table_add(listed->table,
                            (const char *const[]){vm->id, number, state, vm->region, vm->machine}));
    }
    listed->count++;
    return true;
}

COMMAND_MAIN(command_ps)
{
    static const struct table_column columns[] = {
        {"ID", false}, {"RELEASE", true}, {"STATE", false}, {"REGION", false}, {"MACHINE", false}};
    const struct command_spec spec = {
        .name = "flyrpc ps",
        .args_doc = "APP",
        .doc = "Lists the replicas of an app.",
        .words_min = 1,
        .words_max = 1,
    };
    struct command command;
    struct listed listed = {.table = table_create(columns, FLY_ARRAY_COUNT(columns))};
    char missing[DEPLOY_SLICE_SIZE];

    command_begin(&command, &spec, argc, argv);
    listed.json = command.json;
    listed.app = command_plain(command.words[0]);
    int code = deploy_each_vm(&command, listed.app, put_copy, &listed, missing);
    if (code == EXIT_DONE && listed.count == 0 && missing[0] == '\0') {
        code = command_fail_text(&command, no_app);
    } else if (code == EXIT_DONE && command.json) {
        command_end_json_elements(listed.count);
    } else if (code == EXIT_DONE) {
        table_print(listed.table, stdout);
    }
    table_destroy(listed.table);
    return command_end(&command, say_missing(&command, missing, code));
}

COMMAND_MAIN(command_apps)
{
    const struct command_spec spec = {
        .name = "flyrpc apps",
        .doc = "Lists deployed apps.\v"
               "'flyrpc apps destroy NAME' destroys all replicas of an app.",
    };
    struct command command;
    struct found found = {.command = &command};
    char missing[DEPLOY_SLICE_SIZE];

    if (argc > 1 && strcmp(argv[1], "destroy") == 0) {
        return destroy(argc - 1, argv + 1);
    }
    command_begin(&command, &spec, argc, argv);
    int code = deploy_each_vm(&command, "", take, &found, missing);
    if (code == EXIT_DONE) {
        qsort(found.copies, found.count, sizeof *found.copies, by_name);
        command.json ? put_json(&found) : put_table(&found);
    }
    free(found.copies);
    return command_end(&command, say_missing(&command, missing, code));
}
