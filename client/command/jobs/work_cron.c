/* flyrpc work cron - plans: they put a job into a queue at each of their times. */
#include <string.h>

#include "client/cli/print.h"
#include "client/command/jobs/work_plans.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static void put_plans(const struct command *command, const Fly__V1__WorkReply *told)
{
    static const struct table_column columns[] = {
        {"ID", false}, {"QUEUE", false}, {"SCHEDULE", false}, {"TIMES", false}, {"NEXT", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "NEXT", "SCHEDULE", "TIMES");
    table_set_content(table, "NEXT", TABLE_STARTS);
    for (size_t i = 0; i < told->n_jobs; i++) {
        const Fly__V1__WorkJob *plan = told->jobs[i];
        char next[FLY_TIME_TEXT_SIZE];
        char times[RPC_TEXT_SIZE];
        fly_time_format(plan->put_at_ms, next);
        (void)snprintf(times, sizeof times, "%s%s%s", plan->times,
                       plan->utc_offset[0] != '\0' ? " at UTC" : "", plan->utc_offset);
        if (command->json) {
            command_put_json_element(shape_job(plan), i);
        }
        FLY_CHECK(table_add(table,
                            (const char *const[]){plan->id, plan->queue, plan->plan, times, next}));
    }
    if (command->json) {
        command_end_json_elements(told->n_jobs);
    } else {
        table_print(table, stdout);
    }
    table_destroy(table);
}

static void put_plan(struct command *command, const Fly__V1__WorkJob *plan)
{
    char next[FLY_TIME_TEXT_SIZE];

    fly_time_format(plan->put_at_ms, next);
    if (command->json) {
        command_put_json(shape_job(plan));
    } else {
        command_did(command, "schedule %s adds its next job at %s", plan->plan, next);
        (void)puts(plan->id);
    }
}

static void take(int key, const char *value, void *user)
{
    Fly__V1__WorkRequest *q = user;

    (void)key;
    q->data = (ProtobufCBinaryData){strlen(value), (uint8_t *)(uintptr_t)value};
}

int work_cron(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"data", 'd', "TEXT", 0, "Data for each job (default: empty)", 0},
        {0},
    };
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    const struct command_spec spec = {
        .name = "flyrpc work cron",
        .args_doc = "[QUEUE [NAME TIMES]]",
        .doc = "Adds jobs to a queue on a schedule, or lists schedules.\v"
               "TIMES is a cron expression in UTC: minute, hour, day, month and day of the week. "
               "For example, '0 3 * * *' is daily at 03:00. @hourly, @daily, @weekly, @monthly "
               "and @yearly also work. Reusing a name updates the schedule; 'flyrpc work cancel "
               "ID' removes "
               "the schedule.",
        .words_max = 3,
        .options = options,
        .take = take,
        .user = &q,
    };
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command.word_count == 2) {
        command_usage("missing cron expression, as in: flyrpc work cron %s %s '0 3 * * *'",
                      command.words[0], command.words[1]);
    }
    const bool sets = command.word_count == 3;
    q.kind = sets ? FLY__V1__WORK_KIND__WORK_KIND_PLAN : FLY__V1__WORK_KIND__WORK_KIND_LIST;
    q.state = sets ? q.state : FLY__V1__WORK_STATE__WORK_STATE_PLANNED;
    q.queue = command.word_count > 0 ? (char *)(uintptr_t)command.words[0] : q.queue;
    q.plan = sets ? (char *)(uintptr_t)command.words[1] : q.plan;
    q.times = sets ? (char *)(uintptr_t)command.words[2] : q.times;
    if (work_call(&command, &q, &reply, &code) == FLY_OK) {
        const Fly__V1__WorkJob *plan = work_job_of(&reply);
        if (!sets) {
            put_plans(&command, (const Fly__V1__WorkReply *)reply.message);
            code = work_say_missing(&command, (const Fly__V1__WorkReply *)reply.message);
        } else if (plan != NULL) {
            json_t *kept = json_pack("{ss}", q.plan, plan->id);
            put_plan(&command, plan);
            if (!work_plans_end(&command, q.queue, q.plan, kept)) {
                command_say(&command, "a slice did not answer and may still have an older schedule "
                                      "with this name: check `flyrpc work cron`");
            }
            json_decref(kept);
        } else {
            code = command_fail_text(&command, "the edge returned no schedule");
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}
