/* tend - the options of `flyrpc machines tend`, and its first process: see tend_parts.h. */
#include "client/command/lab/tend.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/cli/machine_list.h"
#include "client/cli/reread_token.h"
#include "client/command/lab/row_address.h"
#include "client/command/lab/tend_parts.h"
#include "client/command/reserve/hold_variables.h"
#include "client/lib/config/context_renew.h"
#include "fly/v1/tending.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/idle.h"
#include "proto/model/workload.h"

enum {
    KEY_CHECK = 0x200,
    KEY_CLEAN,
    KEY_CLEAN_SHARE,
    KEY_WHERE,
    KEY_EVERY,
    KEY_CHECK_TIMEOUT,
    KEY_LEASE,
    KEY_JOBS,
    KEY_IDLE,
    KEY_IDLE_GRACE,
};
enum { TEND_EVERY_S = 10, TEND_CHECK_TIMEOUT_S = 10, TEND_JOBS = 32, TEND_TIME_MAX_S = 3600 };
enum { TEND_GRACE_S = 30 * 60 };
enum { STARTER, CHECKER, IDLER, CHILDREN };
enum {
    WAIT_MS = 4000,  /* of a call for work; a silent edge costs about as much again */
    CALL_MS = 12000, /* with several edges, a call gets half of it */
    AGAIN_MS = 100,
    RETRY_MS = 1000,
};

struct child {
    pid_t pid; /* 0: none */
    int socket;
};

static int lifeline_end = -1;    /* a signal handler writes to it */
static const char *check_option; /* given, and only for --check or --idle */
static const char *clean_option; /* likewise for --clean */

static int64_t read_time(const char *option, const char *value, int least_s)
{
    int64_t ms = 0;

    if (!fly_duration_parse(command_plain(value), &ms) || ms < least_s * INT64_C(1000) ||
        ms > TEND_TIME_MAX_S * INT64_C(1000)) {
        command_usage("%s: invalid duration '%.40s': must be %ds to 1h, such as 30s", option, value,
                      least_s);
    }
    return ms;
}

static uint32_t read_grace(const char *value)
{
    int64_t ms = 0;

    if (!fly_duration_parse(command_plain(value), &ms) || ms / 1000 < IDLE_GRACE_MIN_S ||
        ms / 1000 > WORKLOAD_TTL_MAX_S) {
        command_usage("--idle-grace: invalid duration '%.40s': must be %dm to %dd, such as 30m",
                      value, IDLE_GRACE_MIN_S / 60, WORKLOAD_TTL_MAX_S / 86400);
    }
    return (uint32_t)(ms / 1000);
}

/* A missing script would otherwise show only when it closes a machine. */
static const char *read_command(const char *option, const char *value, const char *earlier)
{
    const size_t size = strcspn(value, " \t\n;&|<>()$`\\\"'*?[~={#");
    char *path = strndup(value, size);

    FLY_CHECK(path != NULL);
    if (earlier != NULL) {
        command_usage("%s is given twice: join the commands with &&", option);
    }
    if (value[strspn(value, " \t\n")] == '\0') {
        command_usage("%s: the command is empty", option);
    }
    if ((value[size] == '\0' || value[size] == ' ') && strchr(path, '/') != NULL &&
        access(path, X_OK) != 0) {
        command_usage("%s: cannot run %.200s: %s", option, path, strerror(errno));
    }
    free(path);
    return value;
}

static void read_check(struct probe_method *check, const char *value)
{
    if (probe_method_given(check)) {
        command_usage("--check is given twice: use one command that does both");
    }
    if (strncasecmp(value, "tcp:", strlen("tcp:")) == 0) {
        check->port = row_address_port(value + strlen("tcp:"));
    } else if (row_address_port(value) == 0) {
        check->command = read_command("--check", value, NULL);
    }
    if (!probe_method_given(check)) {
        command_usage("--check: '%.40s' is not tcp:PORT, such as tcp:22, or a command", value);
    }
}

static void take(int key, const char *value, void *user)
{
    struct tend *tend = user;

    if (key == KEY_CHECK) {
        read_check(&tend->check, value);
    } else if (key == KEY_CLEAN) {
        tend->clean = read_command("--clean", value, tend->clean);
    } else if (key == KEY_CLEAN_SHARE) {
        tend->clean_share = read_command(clean_option = "--clean-share", value, tend->clean_share);
    } else if (key == KEY_IDLE) {
        tend->idle = read_command("--idle", value, tend->idle);
    } else if (key == KEY_IDLE_GRACE) {
        tend->grace_s = read_grace(value);
    } else if (key == KEY_WHERE) {
        machine_take_where(value, tend->where);
    } else if (key == KEY_EVERY) {
        tend->every_ms = read_time(check_option = "--check-every", value, 1);
    } else if (key == KEY_CHECK_TIMEOUT) {
        tend->check.timeout_ms = read_time(check_option = "--check-timeout", value, 1);
    } else if (key == KEY_LEASE) {
        tend->lease_s =
            (uint32_t)(read_time(clean_option = "--lease", value, HOLD_LEASE_MIN_S) / 1000);
    } else {
        tend->jobs = tend->check.jobs = command_number(value, 3);
        if (tend->jobs == 0 || tend->jobs > TEND_JOBS_MAX) {
            command_usage("--jobs: '%.40s' is not a number from 1 to %d", value, TEND_JOBS_MAX);
        }
    }
}

static void check_options(const struct tend *tend)
{
    if (clean_option != NULL && tend->clean == NULL) {
        command_usage("%s needs --clean", clean_option);
    }
    if (tend->grace_s != 0 && tend->idle == NULL) {
        command_usage("--idle-grace needs --idle");
    }
    if (check_option != NULL && !probe_method_given(&tend->check) && tend->idle == NULL) {
        command_usage("%s needs --check or --idle", check_option);
    }
    if (tend->clean == NULL && !probe_method_given(&tend->check) && tend->idle == NULL) {
        command_usage(
            "give --check, --clean or both, or --idle, as in --check tcp:22 --clean ./wipe.sh");
    }
}

static void on_signal(int number)
{
    static volatile sig_atomic_t seen;
    const int saved = errno;

    (void)number;
    if (seen != 0) {
        _exit(EXIT_INTERRUPTED); /* the children still stop their commands */
    }
    seen = 1;
    (void)!write(lifeline_end, "", 1);
    errno = saved;
}

/* flyrpc's own handler would interrupt the calls of all processes, which share its descriptor. */
static void handle_signals(void (*handler)(int))
{
    const struct sigaction action = {.sa_handler = handler};

    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
}

static bool start_child(struct tend *tend, struct child *child, void (*run)(struct tend *, int))
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return false;
    }
    *child = (struct child){.pid = tend_fork(tend), .socket = ends[0]};
    if (child->pid == 0) {
        const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
        (void)dup2(nothing, STDIN_FILENO);
        (void)close(lifeline_end);
        (void)close(ends[0]);
        run(tend, ends[1]);
        _exit(0);
    }
    (void)close(ends[1]);
    return child->pid > 0;
}

static bool has_died(struct child *child)
{
    if (child->pid <= 0 || waitpid(child->pid, NULL, WNOHANG) == 0) {
        return false;
    }
    child->pid = 0;
    return true;
}

/* Returns the pause before the next call. The edge repeats an offer that the starter has no room
 * for. */
static int64_t offer_work(const struct tend *tend, const struct child *starter,
                          const Fly__V1__TendWorkReply *work)
{
    static struct tend_offer offer;

    if (starter->pid <= 0) {
        return WAIT_MS;
    }
    offer.edges = tend->command.session.choices;
    offer.resolved = tend->command.session.resolved;
    memcpy(offer.token, tend->command.settings.token, sizeof offer.token);
    for (offer.count = 0; offer.count < work->n_machines && offer.count < TEND_OFFER_MAX;
         offer.count++) {
        (void)fly_copy_string(offer.machines[offer.count], FLY_NAME_SIZE,
                              work->machines[offer.count]);
    }
    offer.retries = work->retries < offer.count ? work->retries : offer.count;
    if (offer.count > 0) {
        (void)send(starter->socket, &offer, sizeof offer, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    return AGAIN_MS;
}

/* Only a refusal of its token or its release ends tend, because machines stay closed without it. */
static bool is_refused(const struct failure *failure)
{
    return !failure->retryable &&
           (failure->status == FLY_UNAUTHENTICATED || failure->status == FLY_PERMISSION_DENIED ||
            failure->status == FLY_FAILED_PRECONDITION);
}

static int serve(struct tend *tend, struct child children[static CHILDREN])
{
    Fly__V1__TendWorkRequest request = FLY__V1__TEND_WORK_REQUEST__INIT;
    struct command *command = &tend->command;
    int code = EXIT_DONE;
    unsigned failures = 0;

    request.wait_ms = tend->clean != NULL ? WAIT_MS : 0;
    for (int64_t pause_ms = 0; code == EXIT_DONE && !tend_stops(tend, pause_ms);) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        Fly__V1__Tender tender = tend_describe(tend);
        request.tender = &tender;
        pause_ms = RETRY_MS;
        if (has_died(&children[STARTER]) || has_died(&children[CHECKER]) ||
            has_died(&children[IDLER])) {
            code = tend_stops(tend, 0) ? code
                                       : command_fail_text(command, "a process of tend has died");
        } else if (session_call(&command->session, &rpc_tending_work, &request.base, CALL_MS,
                                &reply, &failure) == FLY_OK) {
            if (failures > 1) {
                command_say(command, "the cluster answers again");
            }
            failures = 0;
            pause_ms =
                offer_work(tend, &children[STARTER], (const Fly__V1__TendWorkReply *)reply.message);
            context_renew(&command->settings, command->session.ca_pem);
        } else if (failure.status == FLY_UNAUTHENTICATED && command_reread_token(command)) {
            pause_ms = 0;
        } else if (is_refused(&failure)) {
            code = command_fail(command, &failure);
        } else if (++failures == 2 && !tend_stops(tend, 0)) { /* one is only the loss of an edge */
            command_say(command, "warning: cannot ask for work, and keeps trying: %s",
                        failure.message);
        }
        rpc_reply_fini(&reply);
        failure_fini(&failure);
    }
    return code;
}

static int announce(struct tend *tend)
{
    struct machine_list list = {0};
    char text[FLY_WHERE_SIZE + 32];

    memcpy(list.where, tend->where, sizeof list.where);
    const int code = machine_list_fetch(&tend->command, "", "", 1, &list);
    (void)snprintf(text, sizeof text, "%s%s",
                   tend->where[0] != '\0' ? "machines with " : "all listed machines", tend->where);
    if (code == EXIT_DONE) {
        if (list.count == 0) {
            command_say(&tend->command, "warning: there are no such machines yet");
        }
        tend_log(tend, "tending", "", text);
    }
    machine_list_fini(&list);
    session_limit(&tend->command.session, 0, 0);
    return code;
}

static int connect_and_serve(struct tend *tend, struct child children[static CHILDREN])
{
    Fly__V1__TendWorkRequest request = FLY__V1__TEND_WORK_REQUEST__INIT;
    Fly__V1__Tender tender = tend_describe(tend);
    struct command *command = &tend->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.tender = &tender;
    command->session.stop_fd = tend->lifeline;
    /* An edge that is cut off has accepted the token, and tend outlasts such an outage. */
    const bool is_accepted =
        command_try(command, &rpc_tending_work, &request.base, &reply, &failure) == FLY_OK ||
        failure.reason == FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
    const int code = is_accepted ? announce(tend) : command_fail(command, &failure);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    if (code != EXIT_DONE) {
        return code;
    }
    for (size_t i = CHECKER; i <= IDLER; i++) {
        if (children[i].pid > 0) {
            (void)send(children[i].socket, "", 1, MSG_NOSIGNAL);
        }
    }
    return serve(tend, children);
}

static int run(struct tend *tend)
{
    struct child children[CHILDREN] = {{.socket = -1}, {.socket = -1}, {.socket = -1}};
    int ends[2] = {-1, -1};
    int code = EXIT_DONE;

    tend->shared =
        mmap(NULL, sizeof *tend->shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    FLY_CHECK(tend->shared != MAP_FAILED);
    randombytes_buf(&tend->id, sizeof tend->id);
    tend->id |= 1;
    hold_variables_clear();
    handle_signals(SIG_DFL);
    const bool has_lifeline = pipe2(ends, O_CLOEXEC) == 0;
    tend->lifeline = ends[0];
    lifeline_end = ends[1];
    if (has_lifeline &&
        (tend->clean == NULL || start_child(tend, &children[STARTER], tend_starter_run)) &&
        (tend->idle == NULL || start_child(tend, &children[IDLER], tend_idler_run)) &&
        (!probe_method_given(&tend->check) ||
         start_child(tend, &children[CHECKER], tend_checker_run))) {
        handle_signals(on_signal);
        code = connect_and_serve(tend, children);
    } else {
        command_say(&tend->command, "cannot start a process: %s", strerror(errno));
        code = EXIT_ERROR;
    }
    (void)!write(lifeline_end, "", 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(children); i++) {
        (void)close(children[i].socket);
        while (children[i].pid > 0 && waitpid(children[i].pid, NULL, 0) < 0 && errno == EINTR) {
        }
    }
    return code;
}

int command_machines_tend(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"check", KEY_CHECK, "tcp:PORT|COMMAND", 0,
         "Check free machines, and each machine after its cleaning", 0},
        {"clean", KEY_CLEAN, "COMMAND", 0, "Clean a machine that has no holder left", 0},
        {"clean-share", KEY_CLEAN_SHARE, "COMMAND", 0,
         "Clean up after a share that ends beside other holders (default: it is free at once)", 0},
        {"idle", KEY_IDLE, "COMMAND", 0, "Shorten each reservation for which this exits 10", 0},
        {"idle-grace", KEY_IDLE_GRACE, "TIME", 0, "It then ends after this time (default: 30m)", 0},
        {"where", KEY_WHERE, "CONDITION", 0, MACHINE_WHERE_HELP, 0},
        {"check-every", KEY_EVERY, "TIME", 0, "Interval of --check and --idle (default: 10s)", 0},
        {"check-timeout", KEY_CHECK_TIMEOUT, "TIME", 0, "A slower check fails (default: 10s)", 0},
        {"jobs", KEY_JOBS, "N", 0, "Cleanings at once, and check commands at once (default: 32)",
         0},
        {"lease", KEY_LEASE, "TIME", 0,
         "How long a cleaning outlasts an outage, and waits for a dead computer (default: 1m)", 0},
        {0}};
    static struct tend tend = {
        .check = {.timeout_ms = TEND_CHECK_TIMEOUT_S * INT64_C(1000), .jobs = TEND_JOBS},
        .every_ms = TEND_EVERY_S * INT64_C(1000),
        .lease_s = HOLD_LEASE_DEFAULT_S,
        .jobs = TEND_JOBS};
    const struct command_spec spec = {
        .name = "flyrpc machines tend",
        .doc =
            "Checks listed machines, and cleans them after each reservation, until you stop it.\v"
            "A machine that fails its check takes no reservation until it passes. A machine "
            "whose row has the column 'clean' stays closed until --clean succeeds within that "
            "time. The commands run on this computer, in sh, with a held command's variables and "
            "FLY_LAST_OWNER. In them, 'flyrpc ssh' needs no name. Users see only their exit code, "
            "and what they write to the file $FLY_REASON_FILE. This needs the scope tend or admin.",
        .options = options,
        .take = take,
        .user = &tend,
    };

    command_begin(&tend.command, &spec, argc, argv);
    check_options(&tend);
    tend.grace_s = tend.grace_s != 0 ? tend.grace_s : TEND_GRACE_S;
    tend.json = tend.command.json;
    return command_end(&tend.command, run(&tend));
}
