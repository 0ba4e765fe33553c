#include "client/command/database/upgrade_trial.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/say.h"
#include "client/command/database/upgrade_files.h"
#include "client/deploy/builder/side.h"
#include "client/deploy/compose/stack.h"
#include "client/lib/scratch.h"
#include "client/workload/vm_size.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/disk_space.h"

enum { MB = 1000000 };

/* --- space --- */

/* What volumes may still take on the database's host. False: it is not known. */
static bool find_spare_bytes(const struct database *d, uint64_t *spare)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    const Fly__V1__AppStatus *status = d->app.view.status;
    struct rpc_reply reply = {0};
    bool found = false;

    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        request.name_prefix = vm != NULL && vm->healthy ? vm->machine : request.name_prefix;
    }
    if (command_try(d->app.command, &rpc_edge_machines, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ListMachinesReply *list = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; i < list->n_machines; i++) {
            const Fly__V1__Machine *m = list->machines[i];
            if (strcmp(m->name, request.name_prefix) == 0 && m->host != NULL &&
                m->host->disk_bytes != 0) {
                const uint64_t reserve = disk_space_reserve(m->host->disk_bytes);
                *spare =
                    m->host->disk_free_bytes > reserve ? m->host->disk_free_bytes - reserve : 0;
                found = true;
            }
        }
    }
    rpc_reply_fini(&reply);
    return found;
}

/* The survey begins with the bytes that the upgrade needs. */
static int check_space(const struct database *d, const struct upgrade_plan *plan, int survey)
{
    char line[32] = "";
    const uint64_t needed =
        pread(survey, line, sizeof line - 1, 0) > 0 ? strtoull(line, NULL, 10) : 0;
    uint64_t spare = 0;

    if (needed == 0 || !find_spare_bytes(d, &spare)) {
        command_say(d->app.command, "warning: cannot tell whether the host has enough space");
        return EXIT_DONE;
    }
    spare += upgrade_volumes_leftover_bytes(d, plan);
    if (needed <= spare) {
        return EXIT_DONE;
    }
    return deploy_refuse(d->app.command, DATABASE_REFUSED,
                         "the dump and the new files need about %llu MB, but the host of %s has "
                         "%llu MB left for volumes: nothing was changed",
                         (unsigned long long)needed / MB + 1, d->app.name,
                         (unsigned long long)spare / MB);
}

/* --- the schema --- */

/* The VM creates no volume, and only reads those of the running server. */
static void mount_live_volumes(const struct database *d, Fly__V1__Workload *w)
{
    const Fly__V1__AppProcess *live = d->app.live->processes[0];
    Fly__V1__Volume **list = (Fly__V1__Volume **)deploy_allocate(w->n_volumes * sizeof(void *));
    size_t count = 0;

    for (size_t i = 0; i < w->n_volumes; i++) {
        if (deploy_has_name(live->volumes, live->n_volumes, w->volumes[i]->name)) {
            Fly__V1__Volume *volume = deploy_allocate(sizeof *volume);
            *volume = *w->volumes[i];
            volume->read_only = true;
            list[count++] = volume;
        }
    }
    w->volumes = list;
    w->n_volumes = count;
}

/* The script creates its directory itself if it can, because a tmpfs counts as memory. */
static void provide_work_directory(Fly__V1__Workload *w)
{
    static Fly__V1__Tmpfs work = FLY__V1__TMPFS__INIT;
    static Fly__V1__Container container;

    if (w->container == NULL || (w->image->user[0] == '\0' && !w->container->read_only)) {
        return;
    }
    work.path = stack_format("/upgrade");
    work.options = stack_format("mode=1777");
    container = *w->container;
    container.tmpfs = (Fly__V1__Tmpfs **)deploy_allocate((container.n_tmpfs + 1) * sizeof(void *));
    for (size_t i = 0; i < container.n_tmpfs; i++) {
        container.tmpfs[i] = w->container->tmpfs[i];
    }
    container.tmpfs[container.n_tmpfs++] = &work;
    w->container = &container;
}

/* Returns the exit code of the script, or of the attempt to start it. */
static int restore_schema(const struct database *d, const struct deploy_target *next, int survey)
{
    static struct launch_input input;
    const struct deploy_process *server = &next->processes[0];
    const Fly__V1__Workload *live = &d->app.previous->workload;
    char *words[DEPLOY_SIDE_WORDS_MAX + 1] = {"sh", UPGRADE_SCRIPT, "trial"};
    struct command *command = d->app.command;
    const bool json = command->json;
    struct side_vm vm;

    for (size_t i = 0; i < live->n_command && 3 + i < DEPLOY_SIDE_WORDS_MAX; i++) {
        words[3 + i] = live->command[i];
    }
    input.program = *server->program;
    input.cores = 1;
    input.memory = "";
    input.memory_bytes = server->memory_bytes;
    /* The running server may have reserved most of its host. */
    input.reserved = vm_size_reserved((struct reservation){.memory_bytes = VM_SIZE_RESERVED},
                                      input.memory_bytes);
    (void)fly_copy_string(input.region, sizeof input.region, next->of.region);
    mount_live_volumes(d, &input.program.workload);
    provide_work_directory(&input.program.workload);
    command->json = false; /* a failure is not the result */
    int code = deploy_side_open(command, &input, &vm) == EXIT_DONE ? EXIT_DONE : EXIT_ERROR;
    command->json = json;
    if (code == EXIT_DONE && lseek(survey, 0, SEEK_SET) == 0) {
        code = deploy_side_exec(command, vm.id, words, survey, STDERR_FILENO);
    }
    deploy_side_close(command, &vm);
    return code;
}

static int judge(const struct database *d, int code, const char *step)
{
    if (session_interrupted() || code == EXIT_INTERRUPTED) {
        return EXIT_INTERRUPTED;
    }
    if (code == UPGRADE_SCRIPT_FAILED) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "%s has failed, so nothing was changed, and %s keeps running", step,
                             d->app.name);
    }
    if (code != EXIT_DONE) {
        command_say(d->app.command,
                    "warning: %s could not run, so the upgrade continues without it", step);
    }
    return EXIT_DONE;
}

static int check_schema(const struct database *d, const struct upgrade_plan *plan,
                        const struct deploy_target *next, int survey)
{
    if (strcmp(deploy_claims(d->app.command).subject, d->app.owner) != 0) {
        /* The VM would be the admin's, and would not get the owner's volumes. */
        command_say(d->app.command, "warning: only %s, the owner, gets a trial restore",
                    d->app.owner);
        return EXIT_DONE;
    }
    command_step(d->app.command, "try_schema", plan->image, "restoring the schema in %s as a trial",
                 plan->image);
    return judge(d, restore_schema(d, next, survey), "the trial restore");
}

int upgrade_trial_run(const struct database *d, const struct upgrade_plan *plan,
                      const struct deploy_target *next)
{
    const int survey = scratch_file();

    if (survey < 0) {
        return command_fail_text(d->app.command, "cannot write a temporary file");
    }
    command_step(d->app.command, "measure_dump", d->app.name,
                 "measuring a dump of %s, which keeps running", d->app.name);
    const int surveyed =
        database_ask(&d->app, stack_format("set -- survey\n%s", database_upgrade_script()), survey);
    int code = judge(d, surveyed, "the trial dump");
    if (code == EXIT_DONE && surveyed == EXIT_DONE) {
        code = check_space(d, plan, survey);
        code = code == EXIT_DONE ? check_schema(d, plan, next, survey) : code;
    }
    (void)close(survey);
    return code;
}
