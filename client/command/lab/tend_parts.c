#include "client/command/lab/tend_parts.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "fly/v1/tending.rpc.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"
#include "proto/base/text.h"
#include "proto/base/time.h"

Fly__V1__Tender tend_describe(struct tend *tend)
{
    Fly__V1__Tender tender = FLY__V1__TENDER__INIT;

    tender.id = tend->id;
    tender.where = tend->where;
    tender.cleans = tend->clean != NULL;
    tender.checks = probe_method_given(&tend->check);
    tender.failing_checks = atomic_load(&tend->shared->failing_checks);
    tender.unrunnable_checks = atomic_load(&tend->shared->unrunnable_checks);
    return tender;
}

bool tend_find_edge(struct tend *tend)
{
    Fly__V1__TendWorkRequest request = FLY__V1__TEND_WORK_REQUEST__INIT;
    Fly__V1__Tender tender = tend_describe(tend);
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.tender = &tender;
    tend->command.session.stop_fd = tend->lifeline;
    const enum fly_status status =
        session_call_again(&tend->command.session, &rpc_tending_work, &request.base,
                           tend->command.timeout_ms, &reply, &failure);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    tend->command.session.stop_fd = -1;
    return status == FLY_OK;
}

pid_t tend_fork(struct tend *tend)
{
    const pid_t pid = fork();

    if (pid == 0) {
        (void)setsid();
        fly_rng_seed(&tend->command.session.rng,
                     (uint64_t)fly_clock_boot_us() ^ (uint64_t)getpid());
    }
    return pid;
}

bool tend_stops(const struct tend *tend, int64_t within_ms)
{
    struct pollfd lifeline = {.fd = tend->lifeline, .events = POLLIN};

    return poll(&lifeline, 1, within_ms > 0 ? (int)within_ms : 0) > 0;
}

void tend_repeat(struct tend *tend, int socket, void (*run_round)(void *user), void *user)
{
    char start = 0;

    if (recv(socket, &start, 1, 0) != 1) {
        return;
    }
    tend->command.json = false; /* a failed call must not put an error among the events */
    for (int64_t due_ms = 0; !tend_stops(tend, due_ms - fly_clock_boot_ms());) {
        due_ms = fly_clock_boot_ms() + tend->every_ms;
        run_round(user);
    }
}

void tend_log(const struct tend *tend, const char *event, const char *machine, const char *detail)
{
    char time[FLY_TIME_TEXT_SIZE];
    char line[RPC_TEXT_SIZE];
    char clean[RPC_TEXT_SIZE];

    fly_time_format(fly_clock_wall_ms(), time);
    if (tend->json) {
        json_t *object =
            json_pack("{s:s, s:s, s:o, s:o}", "time", time, "event", event, "machine",
                      shape_text_or_null(machine), "detail", shape_text_or_null(detail));
        (void)json_dumpf(object, stdout, JSON_COMPACT);
        (void)putchar('\n');
        json_decref(object);
    } else {
        (void)snprintf(line, sizeof line, "%s  %-8s%s%s%s%s", time, event,
                       machine[0] != '\0' ? "  " : "", machine, detail[0] != '\0' ? "  " : "",
                       detail);
        fly_text_copy(line, clean, sizeof clean, FLY_TEXT_LINE);
        (void)puts(clean);
    }
    (void)fly_program_flush();
}

void tend_log_check(const struct tend *tend, const struct probe *probe)
{
    if (strcmp(probe->output, probe->note) != 0) {
        command_say(&tend->command, "%s: check: %s", probe->vm.machine, probe->output);
    }
}
