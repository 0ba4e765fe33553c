#include "client/backup/worker.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/backup/manage.h"
#include "client/backup/restore.h"
#include "client/backup/save.h"
#include "client/cli/print.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/model/edge_worker.h"

#define ACTION(name) FLY__V1__BACKUP_ACTION__BACKUP_ACTION_##name

static void give_up(int number)
{
    (void)number;
    session_interrupt();
    restic_interrupt();
}

/* stdin becomes readable when the node cancels the job, or is gone. */
static void watch_node(void)
{
    const struct sigaction stop = {.sa_handler = give_up};
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    struct pollfd control = {.fd = STDIN_FILENO, .events = POLLIN};

    (void)sigaction(SIGIO, &stop, NULL);
    (void)sigaction(SIGTERM, &stop, NULL);
    (void)sigaction(SIGPIPE, &ignore, NULL);
    (void)fcntl(STDIN_FILENO, F_SETOWN, getpid());
    (void)fcntl(STDIN_FILENO, F_SETFL, O_ASYNC);
    if (poll(&control, 1, 0) > 0) {
        give_up(SIGIO);
    }
}

static bool run(struct backup_job *job)
{
    static bool (*const actions[])(struct backup_job *) = {
        [ACTION(NOW)] = backup_save,        [ACTION(SETUP)] = backup_set_up,
        [ACTION(LIST)] = backup_list,       [ACTION(CHECK)] = backup_check,
        [ACTION(RESTORE)] = backup_restore,
    };
    const Fly__V1__BackupRepository *repository = job->request->settings->repository;
    const Fly__V1__BackupAction action =
        job->request->action == ACTION(RESTORE_COPY) ? ACTION(RESTORE) : job->request->action;

    FLY_CHECK(action < FLY_ARRAY_COUNT(actions) && actions[action] != NULL);
    restic_init(&job->restic, repository,
                backup_text(job, "%s/backup-cache", job->order->state_directory));
    /* A server that was set up gets more time, for example to wake its disks. */
    const bool is_untried =
        action != ACTION(SETUP) && job->request->settings->repository_id[0] == '\0';
    const bool ok = (!is_untried || backup_probe_server(job)) && actions[action](job);
    restic_fini(&job->restic);
    if (!ok && job->error.status == FLY_NOT_FOUND && job->request->action != ACTION(SETUP) &&
        job->request->action != ACTION(NOW) && backup_is_directory(repository->location) &&
        access(backup_text(job, "%s/config", repository->location), F_OK) != 0) {
        return backup_fail(
            job, FLY_NOT_FOUND,
            "node %s has no repository at %s: mount its disk, or name its node with %s",
            job->order->node, repository->location, ADVISE_ACTION(ADVICE_CHOOSE_BACKUP_NODE));
    }
    return ok;
}

int backup_worker_main(char *program, const Fly__V1__BackupOrder *order)
{
    static const struct command_spec spec = {.name = "flyrpc backup", .doc = "Runs a node's job."};
    static struct command command;
    struct backup_job job = {
        .command = &command, .outcome = FLY__V1__BACKUP_OUTCOME__INIT, .result = json_object()};

    if (order->request == NULL) {
        command_usage("only flynode starts a backup worker");
    }
    advice_set_entrance(order->request->from_form ? ADVICE_FORM : ADVICE_COMMAND_LINE);
    /* a setup changes the settings in place, so the job has its own copy */
    const ProtobufCBinaryData packed = backup_pack(&job, &order->base);
    job.order = backup_unpack(&job, &fly__v1__backup_order__descriptor, packed.data, packed.len);
    FLY_CHECK(job.order != NULL);
    job.request = job.order->request;
    command_begin(&command, &spec, 1, (char *[]){program, NULL});
    command.session.patient = true;
    watch_node();
    const bool ok = run(&job);
    const ProtobufCBinaryData outcome = backup_pack(&job, &job.outcome.base);
    FLY_CHECK(pwrite(EDGE_WORKER_ARCHIVE_FD, outcome.data, outcome.len, 0) == (ssize_t)outcome.len);
    if (!ok) {
        struct failure failure = {0};
        (void)failure_set(&failure, job.error.status, job.error.text);
        (void)json_object_update_new(job.result, shape_error(&failure));
        failure_fini(&failure);
    }
    command_put_json(json_incref(job.result));
    backup_job_fini(&job);
    return command_end(&command, ok                      ? EXIT_DONE
                                 : session_interrupted() ? EXIT_INTERRUPTED
                                                         : EXIT_ERROR);
}
