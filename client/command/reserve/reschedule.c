/* flyrpc reschedule - moves bookings to another time. */
#include "client/command/reserve/reschedule.h"

#include <stdio.h>

#include "client/cli/arguments.h"
#include "client/cli/booking_list.h"
#include "client/cli/dispatch.h"
#include "client/cli/free_times.h"
#include "client/cli/print.h"
#include "client/cli/vm_group.h"
#include "client/command/reserve/reserved_text.h"
#include "client/lib/output/shape.h"
#include "client/workload/times.h"
#include "proto/auth/token_chain.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { KEY_AT = 0x400, KEY_UNTIL };

struct reschedule {
    struct command command;
    struct launch_input input; /* has --ttl and --urgent */
    const char *at;
    const char *until;
    struct rescheduling moves;
};

static void take(int key, const char *value, void *user)
{
    struct reschedule *s = user;

    if (key == KEY_AT || key == KEY_UNTIL) {
        *(key == KEY_AT ? &s->at : &s->until) = command_plain(value);
    } else {
        launch_take(key, value, &s->input);
    }
}

/* Without --at, an end counts from the bookings' own start, so it is read once they are known. */
static struct rescheduling_time read_time(const struct reschedule *s)
{
    const int64_t now_ms = fly_clock_wall_ms();
    struct rescheduling_time time = {.ttl_s = s->input.program.workload.ttl_s};

    if (s->at == NULL && s->until == NULL && time.ttl_s == 0) {
        command_usage("the new time is missing: give --at, --until or --ttl");
    }
    if (s->until != NULL && time.ttl_s != 0) {
        command_usage("--until and --ttl both set the end: give only one");
    }
    if (s->at != NULL) {
        time.starts_ms = times_start(s->at, now_ms);
        time.ends_ms = s->until != NULL ? times_end(s->until, time.starts_ms, now_ms) : 0;
    }
    return time;
}

static void put_moved(struct reschedule *s)
{
    const struct rescheduling *r = &s->moves;

    if (s->command.json) {
        json_t *vms = json_array();
        for (size_t i = 0; i < r->count; i++) {
            (void)json_array_append_new(vms, shape_vm(r->vms[i]));
        }
        command_put_json(json_pack("{s:o,s:I}", "vms", vms, "moved", (json_int_t)r->moved));
    } else if (r->count == 1) {
        reserved_put(stdout, &s->command, r->vms[0]);
    } else {
        table_finish(booking_table(r->vms, r->count), stdout);
    }
    if (r->moved == 0) {
        command_say(&s->command, "%s already had that time", r->count == 1 ? "it" : "they");
    }
}

/* A time such as +2h would mean another one in the repeat. */
static void say_repeat(const struct command *command, const struct rescheduling *r,
                       const char *name)
{
    char start[FLY_TIME_TEXT_SIZE];
    char end[FLY_TIME_TEXT_SIZE];

    fly_time_format(r->starts_ms, start);
    fly_time_format(r->ends_ms, end);
    if (name == NULL) {
        command_say(command, "to finish, repeat the command with --at %s --until %s", start, end);
    } else {
        command_say(command, "to finish, run 'flyrpc reschedule %s --until %s'", name, end);
    }
}

int reschedule_fail(struct command *command, const struct rescheduling *r, const char *name,
                    struct failure *failure)
{
    free_times_reword(failure);
    const Fly__V1__Refusal *refusal = failure->refusal;
    const bool is_split =
        r->is_unknown || (r->left > 0 && r->left < r->count && !r->has_other_times);

    if (is_split && name != NULL) { /* a repeated extension would add its time again */
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "each machine has the old end or the new one");
    }
    if (r->has_other_times || is_split) {
        vm_group_list(command, &(struct name_group){.vms = r->vms, .count = r->count});
    }
    const int code = session_interrupted() ? command_fail_as(command, failure, EXIT_INTERRUPTED)
                     : r->is_unknown       ? command_fail_as(command, failure, EXIT_TRY_AGAIN)
                                           : command_fail(command, failure);
    if (refusal != NULL && !command->json) {
        const struct launching_spec spec = {.starts_ms = r->starts_ms, .count = (uint32_t)r->left};
        const struct free_times times =
            r->left > 1 ? free_times_of_refusal(command, refusal, &spec)
                        : free_times_of_waiter(command, refusal->obstacles, refusal->n_obstacles,
                                               &spec, false);
        free_times_say(command, &times);
    }
    if (is_split) {
        say_repeat(command, r, name);
    }
    return code;
}

static int run(struct reschedule *s, struct rescheduling_time time)
{
    struct command *command = &s->command;
    struct rescheduling *r = &s->moves;
    struct failure failure = {0};
    enum fly_status status = FLY_OK;
    int code = EXIT_DONE;

    for (int i = 0; i < command->word_count && status == FLY_OK; i++) {
        status = rescheduling_add(r, &command->session, command->words[i], &failure);
    }
    if (status == FLY_OK && s->at == NULL && s->until != NULL) {
        time.ends_ms = times_end(s->until, r->vms[0]->starts_at_ms, fly_clock_wall_ms());
    }
    if (status == FLY_OK && rescheduling_run(r, &command->session, time, &failure) == FLY_OK) {
        command_did(command, "%zu bookings have the new time", r->count);
        put_moved(s);
    } else {
        code = reschedule_fail(command, r, NULL, &failure);
    }
    failure_fini(&failure);
    rescheduling_fini(r);
    return code;
}

COMMAND_MAIN(command_reschedule)
{
    static const char *const shared[] = {"ttl", "urgent"};
    static struct reschedule s;
    struct argp_option options[5] = {
        {"at", KEY_AT, "WHEN", 0, "The new start, such as \"thu 15:00\" (default: the old one)", 0},
        {"until", KEY_UNTIL, "WHEN", 0, "The new end (default: it keeps its length)", 0},
    };
    const struct command_spec spec = {
        .name = "flyrpc reschedule",
        .args_doc = "BOOKING...",
        .doc = "Moves bookings to another time on the same machines, given their name or ids.\v"
               "A booking never loses its old time before it has the new one, also if the two "
               "overlap. It gets a new id, and keeps its name, labels and guests. If the command "
               "fails, each machine has one of the two times, and repeating it finishes the move. "
               "Exit code 2 means that a machine is not free then.",
        .words_min = 1,
        .words_max = RESCHEDULING_WORDS_MAX,
        .options = options,
        .take = take,
        .user = &s,
    };
    static struct token_claims claims;

    program_init(&s.input.program);
    launch_options_take(shared, 1, &options[2]);
    launch_options_take(shared + 1, 1, &options[3]);
    options[2].doc = "The new length, instead of --until";
    options[3].doc = "Pass those who wait for the machines; needs the scope admin";
    command_begin(&s.command, &spec, argc, argv);
    const struct rescheduling_time time = read_time(&s);

    s.moves.user = token_claims_peek(s.command.settings.token, &claims) ? claims.subject : "";
    s.moves.timeout_ms = s.command.timeout_ms;
    s.moves.urgent = s.input.urgent;
    return command_end(&s.command, run(&s, time));
}
