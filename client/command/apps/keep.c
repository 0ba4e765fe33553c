/* flyrpc apps keep - moves the files that a replica has written outside its volumes into new ones.
 */
#include <stdio.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/cli/arguments.h"
#include "client/command/apps/app_commands.h"
#include "client/command/apps/keep_plan.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/rollout/additions.h"
#include "client/deploy/rollout/kept_volumes.h"
#include "client/deploy/rollout/rollout.h"
#include "client/lib/output/progress.h"
#include "fly/v1/trash.rpc.h"
#include "proto/model/app/app_volumes.h"
#include "proto/model/mounts.h"

#define LINKS_HOME "/kept/"

enum { KEY_FROM = 0x200, KEY_DOWNTIME, NAME_TRIES = 100, NAME_TEXT_SIZE = 512 };

static struct {
    struct deploy_target target;
    struct keep_plan plan;
    bool is_planned;
    uint32_t awaited; /* the release of an `apps keep` that was rolling out at the start; or 0 */
} keep;

static void take(int key, const char *value, void *user)
{
    (void)user;
    if (key == KEY_FROM) {
        keep.plan.from = command_plain(value);
    } else {
        keep.target.allow_downtime = true;
    }
}

static char *name_for(const struct deploy_target *t, const struct keep_addition *a, int attempt)
{
    const bool is_main = strcmp(a->process, t->processes[0].name) == 0;
    const char *last = a->directory->n_names > 0 ? "files" : strrchr(a->directory->path, '/') + 1;
    char *name = deploy_allocate(VOLUME_NAME_SIZE);
    char text[NAME_TEXT_SIZE];
    char number[16] = "";

    if (attempt > 1) {
        (void)snprintf(number, sizeof number, "-%d", attempt);
    }
    (void)snprintf(text, sizeof text, "%.63s%s%.63s-%.255s%s", t->name, is_main ? "" : "-",
                   is_main ? "" : a->process, last + (last[0] == '.'), number);
    volume_name_from(text, name);
    return name;
}

static int create_volume(struct deploy_target *t, struct keep_addition *a)
{
    Fly__V1__RestoreTrashRequest request = FLY__V1__RESTORE_TRASH_REQUEST__INIT;
    Fly__V1__KeepFiles files = FLY__V1__KEEP_FILES__INIT;
    enum fly_status status = FLY_ALREADY_EXISTS;
    struct failure failure = {0};
    struct rpc_reply reply = {0};

    files.vm = a->entry->written->vm;
    files.directory = a->directory->path;
    files.names = a->directory->names;
    files.n_names = a->directory->n_names;
    files.bytes = a->directory->bytes + a->directory->cache_bytes;
    files.app = t->view.app->name;
    files.generation = t->view.app->generation;
    files.process = a->entry->written->process;
    request.id = a->entry->id;
    request.subject = t->owner;
    request.keep = &files;
    for (int attempt = 1; status == FLY_ALREADY_EXISTS && attempt <= NAME_TRIES; attempt++) {
        failure_fini(&failure);
        failure = (struct failure){0};
        rpc_reply_fini(&reply);
        reply = (struct rpc_reply){0};
        request.name = a->volume.name = name_for(t, a, attempt);
        status = command_try(t->command, &rpc_trash_restore, &request.base, &reply, &failure);
    }
    const Fly__V1__TrashReply *told = (const Fly__V1__TrashReply *)reply.message;
    int code = EXIT_DONE;
    if (status != FLY_OK) {
        code = command_fail(t->command, &failure);
    } else if (told->n_entries == 0) {
        code = deploy_refuse(t->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                             "the host of the files has not answered: try again");
    } else if (told->entries[0]->failed[0] != '\0') {
        code = command_fail_text(t->command, told->entries[0]->failed);
    }
    a->exists = code == EXIT_DONE;
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

static void say_directory(struct deploy_target *t, const struct keep_addition *a)
{
    const struct deploy_process *p = keep_plan_process(t, a->entry->written->process);
    const bool merges =
        a->entry->written->mergeable && !app_volumes_has_pulled_image(&p->program->workload);
    char size[PROGRESS_SIZE_TEXT];

    progress_size_text(a->directory->bytes, size);
    command_say(t->command, "volume '%s' gets %s (%s), and %s", a->volume.name, a->volume.path,
                size,
                merges ? "each deploy brings the project's changes there"
                       : "later releases change no file in that directory");
    if (!merges && a->directory->has_code) {
        command_say(t->command,
                    "warning: %s has code of the image, which a newer image will not update: the "
                    "deploy names such files",
                    a->volume.path);
    }
}

static void say_left_out(const struct deploy_target *t, const struct keep_addition *a,
                         json_t *paths)
{
    const Fly__V1__WrittenFiles *files = a->entry->written;

    if (files->left_out_count > 0) {
        command_say(
            t->command,
            "%s has also written or deleted these paths, which no volume keeps:", a->process);
    }
    for (size_t i = 0; i < files->n_left_out; i++) {
        command_say(t->command, "  %s", files->left_out[i]);
        (void)json_array_append_new(paths, json_string(files->left_out[i]));
    }
    if (files->left_out_count > files->n_left_out) {
        command_say(t->command, "  and %zu more", files->left_out_count - files->n_left_out);
    }
}

static void describe_volume(struct deploy_target *t, struct keep_addition *a)
{
    const Fly__V1__WrittenDirectory *directory = a->directory;
    Fly__V1__Volume *volume = &a->volume;

    volume->path = directory->path;
    if (directory->n_names == 0) {
        say_directory(t, a);
        return;
    }
    volume->path = deploy_allocate(sizeof LINKS_HOME + VOLUME_NAME_SIZE);
    (void)snprintf(volume->path, sizeof LINKS_HOME + VOLUME_NAME_SIZE, LINKS_HOME "%s",
                   volume->name);
    volume->linked_files = (char **)deploy_allocate(directory->n_names * sizeof(char *));
    for (size_t i = 0; i < directory->n_names; i++) {
        volume->linked_files[volume->n_linked_files++] = kept_volumes_file(directory, i);
        command_say(t->command, "volume '%s' gets %s, and keeps that file in %s", volume->name,
                    volume->linked_files[i], volume->path);
    }
}

static int mount_volume(struct deploy_target *t, struct keep_addition *a)
{
    struct deploy_process *p = keep_plan_process(t, a->entry->written->process);

    if (p == NULL || kept_volumes_covering(&p->program->workload, a->directory) != NULL) {
        return deploy_refuse(t->command, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                             "another command has changed %s meanwhile: try again", t->name);
    }
    Fly__V1__Workload *w = &p->program->workload;
    const Fly__V1__Workload before = *w;
    Fly__V1__Volume **list =
        (Fly__V1__Volume **)deploy_allocate((w->n_volumes + 1) * sizeof(void *));
    for (size_t i = 0; i < w->n_volumes; i++) {
        list[i] = w->volumes[i];
    }
    /* Replicas that replace a linked file would overwrite each other's versions. */
    a->volume.concurrent = w->service != NULL && a->volume.n_linked_files == 0;
    list[w->n_volumes++] = &a->volume;
    w->volumes = list;
    additions_record(t, p, &before);
    p->takes_files_of = keep.plan.is_live ? a->entry->written->vm : NULL;
    deploy_release_mix(&t->of, a->volume.name, strlen(a->volume.name));
    return EXIT_DONE;
}

static int prepare(struct deploy_target *t)
{
    const struct token_claims claims = deploy_claims(t->command);
    json_t *names = json_array();
    json_t *left_out = json_array();

    t->result =
        persistent_hold(json_pack("{s:o, s:o}", "new_volumes", names, "left_out", left_out));
    if (strcmp(claims.subject, t->owner) != 0 && (claims.scopes & TOKEN_SCOPE_ADMIN) == 0) {
        return deploy_refuse(t->command, FLY_PERMISSION_DENIED,
                             FLY__V1__REASON__REASON_SCOPE_MISSING,
                             "a collaborator cannot add a volume: ask %s or an admin", t->owner);
    }
    keep.plan.has_awaited_attempt = t->live != NULL && t->live->number == keep.awaited;
    int code = keep_plan_make(&keep.plan, t);
    for (size_t i = 0; i < keep.plan.count && code == EXIT_DONE; i++) {
        struct keep_addition *a = &keep.plan.additions[i];
        code = a->exists ? EXIT_DONE : create_volume(t, a);
        if (code == EXIT_DONE) {
            describe_volume(t, a);
            (void)json_array_append_new(
                names, json_pack("{s:s, s:s}", "name", a->volume.name, "path", a->volume.path));
        }
        if (code == EXIT_DONE && (i + 1 == keep.plan.count || a[1].entry != a->entry)) {
            say_left_out(t, a, left_out);
        }
    }
    return code;
}

static int apply(struct deploy_target *t, void *user)
{
    int code = deploy_target_load(t);

    (void)user;
    code = code == EXIT_DONE && !keep.is_planned ? prepare(t) : code;
    keep.is_planned = true;
    for (size_t i = 0; i < keep.plan.count && code == EXIT_DONE; i++) {
        code = mount_volume(t, &keep.plan.additions[i]);
    }
    t->installs = true; /* the copy may take as long */
    (void)snprintf(t->what, sizeof t->what, "written files kept");
    return code;
}

/* The cluster continues the rollout of a command that was killed. */
static uint32_t find_running_attempt(struct deploy_target *t)
{
    struct failure failure = {0};
    struct app_view view = {0};
    uint32_t number = 0;

    if (app_try_get(t->command, t->owner, t->name, &view, &failure) == FLY_OK &&
        view.app->rollout != NULL) {
        const Fly__V1__AppRelease *next = view.app->rollout->release;
        for (size_t i = 0; i < next->n_processes; i++) {
            number = next->processes[i]->takes_files ? next->number : number;
        }
    }
    failure_fini(&failure);
    app_view_fini(&view);
    return number;
}

int apps_keep_main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"from", KEY_FROM, "ID", 0,
         "Take the files of this entry of the trash, instead of those of the running replica", 0},
        DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
        {0},
    };
    const struct command_spec spec = {
        .name = "flyrpc apps keep",
        .example = "shop",
        .args_doc = "APP [DIRECTORY...]",
        .app = &app_argument,
        .doc = "Moves the files that an app has written outside its volumes into new volumes.\v"
               "Each directory that 'flyrpc status APP' names gets a volume, unless you name some. "
               "The replica stops, its files are copied, and a new release mounts the volumes. "
               "Later deploys keep them mounted, and merge the project's changes into them.",
        .words_min = 1,
        .words_max = COMMAND_WORDS_MAX,
        .options = options,
        .take = take,
    };
    static struct command command;

    command_begin(&command, &spec, argc, argv);
    deploy_target_init(&keep.target, &command, command_plain(command.words[0]));
    keep.awaited = find_running_attempt(&keep.target);
    const int code = deploy_rollout_change(&keep.target, apply, NULL);
    for (size_t i = 0; code != EXIT_DONE && i < keep.plan.count; i++) {
        const struct keep_addition *a = &keep.plan.additions[i];
        if (a->exists) {
            command_say(&command,
                        "volume '%s' was created for %s, and stays. If the app does not mount it, "
                        "try again with: flyrpc apps keep %s",
                        a->volume.name, a->directory->path, keep.target.name);
        }
    }
    rpc_reply_fini(&keep.plan.reply);
    rpc_reply_fini(&keep.plan.volumes);
    return command_end(&command, code);
}
