/* flyrpc work set - changes the settings of a queue. */
#include <stdlib.h>
#include <string.h>

#include "client/command/jobs/work.h"
#include "fly/v1/work.rpc.h"
#include "proto/base/time.h"

enum { KEY_ATTEMPTS = 0x100, KEY_LEASE, KEY_RESULTS, KEY_FAILED, KEY_MAX };

static uint32_t seconds(const char *name, const char *value)
{
    int64_t ms = 0;

    if (!fly_duration_parse(value, &ms) || ms < 1000 || ms / 1000 > 366 * 24 * 3600) {
        command_usage("%s must be a duration from 1s to 366d, not '%.40s'", name, value);
    }
    return (uint32_t)(ms / 1000);
}

struct input {
    Fly__V1__WorkSettings settings;
    /* For these two, 0 selects the default. */
    bool has_attempts;
    bool has_max;
};

static void take_setting(int key, const char *value, void *user)
{
    struct input *in = user;
    Fly__V1__WorkSettings *set = &in->settings;
    char *end = NULL;

    if (key == KEY_LEASE) {
        set->lease_s = seconds("--lease", value);
    } else if (key == KEY_RESULTS) {
        set->results_s = seconds("--results", value);
    } else if (key == KEY_FAILED) {
        set->failed_s = seconds("--dead", value);
    } else {
        const unsigned long count = strtoul(value, &end, 10);
        if (*end != '\0' || value[0] == '\0' || count > (key == KEY_MAX ? UINT32_MAX : 255)) {
            command_usage("invalid number '%.40s'", value);
        }
        *(key == KEY_MAX ? &set->jobs_max : &set->attempts) = (uint32_t)count;
        *(key == KEY_MAX ? &in->has_max : &in->has_attempts) = true;
    }
}

static void keep_omitted(struct input *in, const Fly__V1__WorkSettings *stored)
{
    Fly__V1__WorkSettings *set = &in->settings;

    set->attempts = in->has_attempts ? set->attempts : stored->attempts;
    set->jobs_max = in->has_max ? set->jobs_max : stored->jobs_max;
    set->lease_s = set->lease_s != 0 ? set->lease_s : stored->lease_s;
    set->results_s = set->results_s != 0 ? set->results_s : stored->results_s;
    set->failed_s = set->failed_s != 0 ? set->failed_s : stored->failed_s;
}

static bool gives_all(const struct input *in)
{
    const Fly__V1__WorkSettings *set = &in->settings;

    return in->has_attempts && in->has_max && set->lease_s != 0 && set->results_s != 0 &&
           set->failed_s != 0;
}

/* Completes the input with the queue's present settings. Returns the exit code. */
static int read_settings(struct command *command, struct input *in)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    q.kind = FLY__V1__WORK_KIND__WORK_KIND_QUEUES;
    const enum fly_status status = command_try(command, &rpc_work_read, &q.base, &reply, &failure);
    if (status == FLY_PERMISSION_DENIED) {
        (void)snprintf(failure.hint, sizeof failure.hint,
                       "to keep the settings that you omit, the token needs the scope read");
    }
    if (status != FLY_OK) {
        code = command_fail(command, &failure);
    } else {
        const Fly__V1__WorkReply *told = (const Fly__V1__WorkReply *)reply.message;
        size_t i = 0;
        while (i < told->n_queues && strcmp(told->queues[i]->name, command->words[0]) != 0) {
            i++;
        }
        if (i == told->n_queues) { /* a silent slice may have the queue */
            code = work_say_missing(command, told);
        } else if (told->queues[i]->settings != NULL) {
            keep_omitted(in, told->queues[i]->settings);
        }
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

int work_set(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"attempts", KEY_ATTEMPTS, "N", 0, "Attempts before a job fails (default 5)", 0},
        {"lease", KEY_LEASE, "TIME", 0,
         "Lease duration, unless a worker requests more (default 60s)", 0},
        {"results", KEY_RESULTS, "TIME", 0, "How long results are kept (default 24h)", 0},
        {"dead", KEY_FAILED, "TIME", 0, "How long failed jobs are kept (default 14d)", 0},
        {"max", KEY_MAX, "N", 0, "Maximum number of unfinished jobs (default 0: unlimited)", 0},
        {0},
    };
    struct input in = {.settings = FLY__V1__WORK_SETTINGS__INIT};
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    const struct command_spec spec = {
        .name = "flyrpc work set",
        .args_doc = "QUEUE",
        .doc = "Configures a queue.\vSettings that you omit stay as they are.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take_setting,
        .user = &in,
    };
    struct rpc_reply reply = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    int code = gives_all(&in) ? EXIT_DONE : read_settings(&command, &in);
    q.kind = FLY__V1__WORK_KIND__WORK_KIND_SET;
    q.queue = (char *)(uintptr_t)command.words[0];
    q.settings = &in.settings;
    if (code == EXIT_DONE && work_call(&command, &q, &reply, &code) == FLY_OK) {
        command_did(&command, "set  %s", command.words[0]);
        (void)printf(command.json ? "{\"queue\":\"%s\"}\n" : "set  %s\n", command.words[0]);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}
