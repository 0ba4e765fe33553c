/*
 * flyrpc - the client: a table of subcommands, one file each, over libflyrpc (client/lib).
 *
 * Exit codes: client/lib/output/exits.h. An interrupt ends the call under way; the command then
 * says what is known about it and leaves with 130.
 */
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "client/backup/worker.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/redact.h"
#include "client/command/apps/orders.h"
#include "client/command/doctor/doctor.h"
#include "client/command/lab/ssh_link.h"
#include "client/command/lab/ssh_plain.h"
#include "client/deploy/builder/side.h"
#include "client/source/credentials/stored.h"
#include "client/worker/credential.h"
#include "client/worker/curl.h"
#include "client/worker/fetch_image.h"
#include "client/worker/order.h"
#include "client/worker/worker.h"
#include "client/workload/variables.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

const char *argp_program_version = "flyrpc " FLY_VERSION;

#define HEADING(text)
#define COMMAND(name, function, help, example) command_main function;
#include "client/commands.h"
#undef HEADING
#undef COMMAND

#define HEADING(text) {.names = (text)},
#define COMMAND(name, function, help, example) {name, function, help, example},
static const struct command_entry commands[] = {
#include "client/commands.h"
};

/* "flyrpc --vm-region SIN --vm-memory 6 --vm-cores 4", as fly-light had it: it knew one command. */
static bool is_launch(int argc, char **argv)
{
    for (int i = 1; i < argc && argv[1][0] == '-' && strcmp(argv[i], "--") != 0; i++) {
        if (strncmp(argv[i], "--vm-", 5) == 0) {
            return true;
        }
    }
    return false;
}

static void on_signal(int number)
{
    static volatile sig_atomic_t seen;

    (void)number;
    /* the second time, or while nothing is on its way: there is nothing to say */
    if (seen != 0 || session_idle()) {
        _exit(EXIT_INTERRUPTED);
    }
    seen = 1;
    session_interrupt();
}

static void begin(int argc, char **argv)
{
    const struct sigaction action = {.sa_handler = on_signal};

    redact_learn(argc, argv);
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
}

static int run_command(int argc, char **argv)
{
    begin(argc, argv);
    if (argc >= 2 && (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0)) {
        argv[1] = (char *)(uintptr_t) "version";
    }
    if (is_launch(argc, argv)) {
        /* its name may stand behind its options */
        bool named = strcmp(argv[argc - 1], "launch") == 0 && argv[argc - 2][0] != '-';
        argv[argc - named] = NULL;
        return command_launch(argc - named, argv);
    }
    return command_dispatch_or(
        NULL, "flyrpc",
        "The client for a Flylight cluster. In an app's directory, you can omit the app.", commands,
        FLY_ARRAY_COUNT(commands), argc, argv);
}

/* Runs in the sandbox. The command borrows from the order, which therefore stays. */
static int run_app_order(Fly__Worker__Order *order, int argc, char **argv)
{
    static Fly__Worker__Order *volatile kept;
    const bool is_request = order->job_case == FLY__WORKER__ORDER__JOB_DEPLOY;

    kept = order;
    if (is_request && order->deploy->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_FETCH_IMAGE) {
        const int download = fcntl(EDGE_WORKER_ARCHIVE_FD, F_DUPFD_CLOEXEC, 0);
        worker_enter(""); /* closes the original */
        begin(argc, argv);
        return worker_fetch_image(order->deploy, download);
    }
    variables_take_secrets_literally();
    worker_enter(is_request && kept->deploy->git_push ? kept->deploy->branch : "");
    begin(argc, argv);
    return is_request ? order_run(order->deploy) : follow_order_main(order->follow);
}

/* Takes over the order. */
static int run_order(Fly__Worker__Order *order, int argc, char **argv)
{
    const Fly__Worker__Order__JobCase job = order->job_case;

    stored_take_pass(order->pass);
    if (job == FLY__WORKER__ORDER__JOB_DEPLOY || job == FLY__WORKER__ORDER__JOB_FOLLOW) {
        return run_app_order(order, argc, argv);
    }
    if (job == FLY__WORKER__ORDER__JOB_CREDENTIAL) {
        worker_enter("");
    }
    begin(argc, argv);
    const int code =
        job == FLY__WORKER__ORDER__JOB_FAILURE_REPORT
            ? failure_report_order_main(order->failure_report)
        : job == FLY__WORKER__ORDER__JOB_CREDENTIAL ? worker_set_credential(order->credential)
        : job == FLY__WORKER__ORDER__JOB_BACKUP     ? backup_worker_main(argv[0], order->backup)
        : job == FLY__WORKER__ORDER__JOB_CHECK      ? doctor_worker_main()
                                                    : worker_curl(order->webhook);
    fly__worker__order__free_unpacked(order, NULL);
    return code;
}

int main(int argc, char **argv)
{
    fly_program_begin("flyrpc");
    if (argc == 3 && strcmp(argv[1], DEPLOY_SIDE_UNPACK_WORD) == 0) {
        _exit(deploy_side_unpack_stdin(argv[2])); /* a leak check fails after a change of user */
    }
    if (ssh_link_is_called()) {
        return ssh_plain_main(argc, argv);
    }
    Fly__Worker__Order *order = argc == 2 ? worker_order_read(argv[1]) : NULL;
    return order != NULL ? run_order(order, argc, argv) : run_command(argc, argv);
}
