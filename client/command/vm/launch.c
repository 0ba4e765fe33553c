/*
 * flyrpc launch - a VM, durably and once (DESIGN 4.8).
 *
 * When the outcome is not known it exits 75 and prints the command that settles it: the same
 * launch with the same key.
 */
#include "client/command/vm/launch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_list.h"
#include "client/cli/absent_peer.h"
#include "client/cli/dispatch.h"
#include "client/cli/free_times.h"
#include "client/cli/label_note.h"
#include "client/cli/print.h"
#include "client/command/vm/launch_many.h"
#include "client/command/vm/launch_room.h"
#include "client/lib/launching.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/workload/launch_options.h"
#include "client/workload/launch_wait.h"
#include "client/workload/program.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/shell_word.h"
#include "proto/base/time.h"
#include "proto/model/cause.h"

static const char doc[] =
    "Launches a VM (a container) exactly once and runs the program given after --.\v"
    "Exit codes: 0 the VM is durably created; 2 no capacity; 75 the outcome is unknown or a retry "
    "may help (the command to retry is printed).";

/* Where to: what was given, and the edges that were told of, for the given one may be dead. */
static void put_edges(const struct command *command)
{
    char told[CHOICES_LIST_SIZE];

    choices_told(&command->session.choices, told);
    if (command->flags.addr[0] != '\0' || told[0] != '\0') {
        (void)fputs(" --addr ", stderr);
        text_put_shell_word(stderr, command->settings.addr);
        if (told[0] != '\0') {
            (void)fputc(',', stderr);
            text_put_shell_word(stderr, told);
        }
    }
    if (command->flags.ca[0] != '\0') {
        (void)fputs(" --ca ", stderr);
        text_put_shell_word(stderr, command->flags.ca);
    }
}

static void put_labels(const char *option, const char *labels)
{
    if (labels[0] != '\0') {
        (void)fprintf(stderr, "%s%s", option, labels);
    }
}

static void put_time(const char *option, int64_t ms)
{
    char text[FLY_TIME_TEXT_SIZE];

    if (ms != 0) {
        fly_time_format(ms, text);
        (void)fprintf(stderr, "%s%s", option, text);
    }
}

static void put_size(const struct launch_input *input)
{
    char cores[CORES_TEXT_SIZE];

    if (input->whole_machine) {
        (void)fputs(" --whole-machine", stderr);
        return;
    }
    (void)fputs(" --memory ", stderr);
    text_put_shell_word(stderr, input->memory);
    (void)fprintf(stderr, " --cores %s",
                  input->reserved.millicores != 0
                      ? millicores_format(input->reserved.millicores, cores)
                      : "shared");
}

static void put_part(const struct launch_input *input)
{
    (void)fputs(" --region ", stderr);
    text_put_shell_word(stderr, input->region);
    put_size(input);
    if (input->name != NULL) {
        (void)fprintf(stderr, " --name %s", input->name);
    }
    if (input->arch != NULL) {
        (void)fputs(" --arch ", stderr);
        text_put_shell_word(stderr, input->arch);
    }
    (void)fputs(input->packing == PACKING_SPREAD    ? " --spread"
                : input->packing == PACKING_BINPACK ? " --binpack"
                                                    : "",
                stderr);
    if (input->count > 1) {
        (void)fprintf(stderr, " --count %u%s", input->count, input->partial ? " --partial" : "");
    }
    for (size_t i = 0; i < input->candidates.count; i++) {
        (void)fputs(i == 0 ? " --candidates " : ",", stderr);
        text_put_shell_word(stderr, input->candidates.names[i]);
    }
    if (input->devices[0] != '\0') {
        (void)fputs(" --device ", stderr);
        text_put_shell_word(stderr, input->devices);
    }
    put_labels(" --label ", input->labels);
    put_labels(" --not-with ", input->not_with);
    if (input->where[0] != '\0') {
        (void)fputs(" --where ", stderr);
        text_put_shell_word(stderr, input->where);
    }
}

/* The same launch with its key, ready to paste. The token stays out of it. */
static void put_again(const struct command *command, const struct launch_input *input,
                      const struct fly_key *key)
{
    char text[FLY_KEY_TEXT_SIZE];

    key_format(key, text);
    (void)fprintf(stderr, "  flyrpc %s", input->reserves ? "reserve" : "launch");
    put_part(input);
    for (size_t i = 0; i < input->more_count; i++) {
        (void)fputs(" --and", stderr);
        put_part(&input->more[i]);
    }
    (void)fputs(input->urgent ? " --urgent" : "", stderr);
    put_time(" --at ", input->starts_ms);
    put_time(" --until ", input->ends_ms);
    program_put_options(&input->program);
    (void)fputs(input->wait ? " --wait" : "", stderr);
    if (input->wait_for_room_ms > 0) {
        (void)fprintf(stderr, " --wait-for-room %lldms", (long long)input->wait_for_room_ms);
    }
    put_edges(command);
    if (command->flags.token_file[0] != '\0') {
        (void)fputs(" --token-file ", stderr);
        text_put_shell_word(stderr, command->flags.token_file);
    }
    if (command->timeout_given_ms != 0) {
        (void)fprintf(stderr, " --timeout %lldms", (long long)command->timeout_given_ms);
    }
    (void)fprintf(stderr, "%s --key %s", command->json ? " --json" : "", text);
    (void)fputs(command->program_count > 0 ? " --" : "", stderr);
    for (size_t i = 0; i < command->program_count; i++) {
        (void)fputc(' ', stderr);
        text_put_shell_word(stderr, command->program[i]);
    }
    (void)fputc('\n', stderr);
    if (command->flags.token[0] != '\0') {
        (void)fputs("  (and --token as before)\n", stderr);
    }
    if (variables_in_line(&input->program.variables)) {
        (void)fputs("  (and each --env with its value)\n", stderr);
    }
}

/* What runs there, and what to type next. */
static void put_program(const struct program *program, const Fly__V1__Vm *vm)
{
    static const char *const commands[] = {"open", "logs", "destroy"};
    bool ended = vm->state != FLY__V1__VM_STATE__VM_STATE_CREATING &&
                 vm->state != FLY__V1__VM_STATE__VM_STATE_STARTED;
    const size_t first = program->workload.port != 0 && !ended ? 0 : 1;

    (void)printf("%-9s  ", "runs");
    program_put_command(program);
    (void)putchar('\n');
    if (program->image_from != NULL) {
        command_put_line("image", program->image.name);
    }
    for (size_t i = first; i < FLY_ARRAY_COUNT(commands); i++) {
        char line[64];
        (void)snprintf(line, sizeof line, "flyrpc %s %.16s", commands[i], vm->id);
        command_put_line(i == first ? "next" : "", line);
    }
}

static void put_vm(const struct command *command, const struct program *program,
                   const struct launching_result *result, const Fly__V1__Vm *vm)
{
    const Fly__V1__LaunchReply *launched = result->launched;

    if (command->json) {
        json_t *object = shape_vm(vm);
        FLY_CHECK(object != NULL);
        (void)json_object_set_new(object, "elapsed_ms", json_integer(result->elapsed_ms));
        (void)json_object_set_new(object, "tries", json_integer(result->tries));
        (void)json_object_set_new(object, "replayed", json_boolean(launched->replayed));
        command_put_json(object);
    } else {
        command_put_vm(command, vm);
        (void)printf("%-9s  %lld ms\n", "elapsed", (long long)result->elapsed_ms);
        (void)printf("%-9s  %s\n", "replayed",
                     launched->replayed ? "yes: this key already created the VM" : "no");
        if (program->given) {
            put_program(program, vm);
        }
    }
}

/* Never 0 without a VM: a key outlives its VM by a while, and then tells of a dead one. */
static int put_launched(struct command *command, const struct launch_input *input,
                        const struct launching_result *result)
{
    struct launch_wait wait;
    char key[FLY_KEY_TEXT_SIZE];

    key_format(&result->key, key);
    command_did(command, "VM %s was launched with key %s", result->launched->vm->id, key);
    launch_wait_init(&wait, command, result->launched->vm);
    bool gone = wait.vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    if (input->wait && input->program.given && !gone) {
        launch_wait(&wait, command, result->elapsed_ms);
        put_vm(command, &input->program, result, wait.vm);
        int code = launch_wait_end(&wait, command);
        if (code == EXIT_TRY_AGAIN || code == EXIT_INTERRUPTED) {
            command_say(command, "to continue waiting, run again:");
            put_again(command, input, &result->key);
        }
        return code;
    }
    put_vm(command, &input->program, result, wait.vm);
    rpc_reply_fini(&wait.reply);
    if (!gone) {
        return EXIT_DONE;
    }
    command_say(command, "this key's VM was destroyed: launch again with a fresh key");
    return EXIT_ERROR;
}

static int put_unknown(struct command *command, const struct launch_input *input,
                       struct launching_result *result)
{
    struct failure *failure = &result->failure;
    bool stopped = session_interrupted();

    (void)snprintf(failure->hint, sizeof failure->hint, "%s",
                   input->lease_s != 0
                       ? "the command has not run, and a reservation ends with its lease"
                       : "repeat the launch with the same key, or cancel the key");
    failure->reason = FLY__V1__REASON__REASON_OUTCOME_UNKNOWN;
    failure->retryable = true;
    command_say(command, "%s: the outcome is not known: a VM may have been launched",
                stopped ? "interrupted" : "no answer");
    int code = command_fail_as(command, failure, stopped ? EXIT_INTERRUPTED : EXIT_TRY_AGAIN);
    if (input->lease_s == 0) { /* the key of a held VM serves only the process that has used it */
        command_say(command, "to find out safely, run again:");
        put_again(command, input, &result->key);
    }
    return code;
}

/* A machine has so much memory free, as far as the edge told. */
static bool memory_is_there(const struct session *session, uint64_t memory_bytes)
{
    for (size_t i = 0; i < session->hello->n_tags; i++) {
        if (session->hello->tags[i]->memory_free_max_bytes >= memory_bytes) {
            return true;
        }
    }
    return false;
}

/* The times that would work come before the general advice. JSON has them as fields. */
static int fail_with_times(const struct command *command, const struct launching_spec *spec,
                           const struct failure *failure)
{
    const struct free_times times = free_times_of_refusal(command, failure->refusal, spec);
    struct failure bare = *failure;

    if (command->json || !free_times_given(&times)) {
        return command_fail(command, failure);
    }
    bare.hint[0] = '\0';
    const int code = command_fail(command, &bare);

    free_times_say(command, &times);
    /* Any other hint for a booking has the same times. */
    if ((spec->starts_ms == 0 || failure->reason == FLY__V1__REASON__REASON_QUOTA) &&
        failure->hint[0] != '\0') {
        command_say(command, "hint: %s", failure->hint);
    }
    return code;
}

static int put_not_done(struct command *command, const struct launch_input *input,
                        const struct launching_spec *spec, struct launching_result *result)
{
    struct failure *failure = &result->failure;

    command_explain_old(command, failure);
    if (failure->reason == FLY__V1__REASON__REASON_KEY_REUSED && input->lease_s != 0) {
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "a key runs a held command only once: give a new key, or none");
    }
    if (failure->reason == FLY__V1__REASON__REASON_TOO_LARGE && input->memory != NULL &&
        launch_like_mb(input) && !memory_is_there(&command->session, input->memory_bytes)) {
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "the default unit is GB: did you mean %sMB?", input->memory);
    }
    if (failure_cause(failure) == CAUSE(MACHINES_IN_USE) ||
        (failure_cause(failure) == CAUSE(EARLIER_WAITERS) && input->starts_ms == 0)) {
        launch_advise_line(input, failure);
    }
    if (failure->reason == FLY__V1__REASON__REASON_NO_MATCH && command->word_count > 1 &&
        command->program == NULL && input->starts_ms == 0) {
        (void)snprintf(
            failure->hint, sizeof failure->hint,
            "each argument names a machine of `flyrpc machines`; give a command after --");
    }
    if (failure->refusal != NULL) {
        label_note_unknown_keys(command, failure->refusal->unknown_keys);
    }
    int code = fail_with_times(command, spec, failure);

    if (code == EXIT_TRY_AGAIN && result->has_key && input->lease_s == 0) {
        command_say(command, "nothing was launched by this call; to try again:");
        put_again(command, input, &result->key);
    }
    return code;
}

/* The key to launch with; FLY_OK, or it ends with *code. */
static enum fly_status settle_key(struct command *command, const struct keytext *text,
                                  struct fly_key *key, int *code)
{
    struct failure failure = {0};
    enum fly_status status =
        launching_settle(&command->session, text, command->timeout_ms, key, &failure);

    if (status != FLY_OK) {
        *code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    return status;
}

/* A link keeps leading to the user who has its name now. */
static void choose_link_owners(struct command *command, struct vm_links *links)
{
    static char owners[WORKLOAD_LINKS_MAX][FLY_SUBJECT_SIZE];

    for (size_t i = 0; i < links->count; i++) {
        (void)app_link_is_dangling(command, links->links[i].name, owners[i]);
        links->links[i].owner = owners[i];
    }
}

/* A program in a VM has FLY_VM too. */
static bool is_in_held_command(void)
{
    return getenv("FLY_MACHINE_ADDRESS") != NULL;
}

int launch_put(struct command *command, const struct launch_input *input,
               const struct launching_result *result)
{
    return result->many != NULL ? launch_many_put(command, input, result)
                                : put_launched(command, input, result);
}

int launch_perform(struct command *command, struct launch_input *input, launch_granted *granted)
{
    struct launching_result result;
    int code = EXIT_DONE;

    if (input->like_mb) {
        command_say(command, "--vm-memory: a size without a unit is GB; for megabytes write %sMB",
                    input->memory);
    }
    struct fly_bytes workload =
        input->reserves ? (struct fly_bytes){0} : program_pack(&input->program, command);
    if (input->program.links.count > 0) { /* only now, so that bad input needs no cluster */
        choose_link_owners(command, &input->program.links);
        workload = program_bytes(&input->program);
    }
    struct launching_spec launch = launch_spec(input, command, workload);
    struct launching_spec more[FLY_PARTS_MAX - 1];
    for (; launch.more_count < input->more_count; launch.more_count++) {
        more[launch.more_count] = launch_spec(&input->more[launch.more_count], command, workload);
    }
    launch.more = more;
    launch.nested = is_in_held_command();
    if (input->starts_ms != 0 && (launching_count(&launch) > 1 || input->candidates.count != 1) &&
        !command_requires(command, CHANGE_GROUP_BOOKINGS, &code)) {
        return code;
    }
    if (input->key_given) {
        int64_t start_ms = fly_clock_boot_ms();
        if (settle_key(command, &input->key, &launch.key, &code) != FLY_OK) {
            return code;
        }
        launch.timeout_ms -= fly_clock_boot_ms() - start_ms;
    }
    launch_when_room(input, command, &launch, &result);
    if (result.end == OUTCOME_OK) {
        label_note_say(command, input->labels, input->where);
        label_note_unknown_keys(command, launching_unknown_keys(&result));
        code = granted(command, input, &result);
    } else if (result.end == OUTCOME_UNKNOWN) {
        code = put_unknown(command, input, &result);
    } else {
        code = put_not_done(command, input, &launch, &result);
    }
    launching_result_fini(&result);
    return code;
}

COMMAND_MAIN(command_launch)
{
    static struct launch_input input;
    const struct command_spec spec = {
        .name = "flyrpc launch",
        .over_nng = true,
        .args_doc = "[-- PROGRAM [ARGUMENT...]]",
        .doc = doc,
        .usual = " region memory cores name count image port env wait ",
        .options = launch_options(),
        .take = launch_take,
        .user = &input,
        .program = true,
    };
    struct command command;

    program_init(&input.program);
    command_begin(&command, &spec, argc, argv);
    input.program.given = input.program.given || command.program != NULL;
    launch_check(&input);
    input.program.arch = input.arch;
    return command_end(&command, launch_perform(&command, &input, launch_put));
}
