/*
 * flyrpc machines apply - stores the cluster's machines file.
 *
 * The command first asks for a plan, and then names the plan's version as the one to replace. What
 * an admin confirms is therefore what happens, even if another admin applies a file meanwhile.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/machines_division.h"
#include "client/lib/machines_file.h"
#include "client/lib/output/shape_machines_file.h"
#include "client/lib/output/text.h"
#include "client/lib/output/waiting_rows.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/time.h"

enum { KEY_PLAN = 1, KEY_REGION, KEY_REPLACES, KEY_YES, KEY_DETACH };
enum { TEXT_SIZE = 800, NAMES_SHOWN = 8, HOLDINGS_SHOWN = 50, ERASED_MAX = 16 };

static const struct argp_option options[] = {
    {"plan", KEY_PLAN, NULL, 0, "Show what would change, and change nothing", 0},
    {"region", KEY_REGION, "CODE", 0, "Region of the rows that have none", 0},
    {"replaces", KEY_REPLACES, "VERSION", 0, "Replace only this version (0: there is no file)", 0},
    {"yes", KEY_YES, NULL, 0, "Let the file remove or open machines, or erase a column", 0},
    {"detach", KEY_DETACH, NULL, 0, "Do not wait for the peers to divide the rows", 0},
    {0},
};

struct input {
    Fly__V1__ApplyMachinesRequest request;
    char region[64];
    char name[100];
    bool plan;
    bool names_version;
    bool detach;
    struct holdings holdings;
};

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == KEY_REGION) {
        command_region(value, input->region, sizeof input->region);
    } else if (key == KEY_REPLACES) {
        const size_t digits = strspn(value, "0123456789");
        if (digits == 0 || digits > 18 || value[digits] != '\0') {
            command_usage("--replaces: '%.40s' is not a version number", value);
        }
        input->request.replaces = strtoull(value, NULL, 10);
        input->names_version = true;
    }
    input->plan |= key == KEY_PLAN;
    input->detach |= key == KEY_DETACH;
    input->request.confirmed |= key == KEY_YES;
}

/* As fly_file_load. Opening /dev/stdin fails for a socket, and for another user's pipe. */
static void *load_stdin(size_t max, size_t *size)
{
    char *text = calloc(max + 1, 1);

    FLY_CHECK(text != NULL);
    const ssize_t got = fly_read_all(STDIN_FILENO, text, max + 1);
    if (got < 0 || (size_t)got > max) {
        const int cause = got < 0 ? errno : EFBIG;
        free(text);
        errno = cause;
        return NULL;
    }
    *size = (size_t)got;
    return text;
}

static void read_file(struct input *input, const char *path)
{
    ProtobufCBinaryData *text = &input->request.text;
    const bool is_stdin = strcmp(path, "-") == 0;

    path = is_stdin ? "stdin" : path;
    text->data =
        is_stdin ? load_stdin(MACHINES_FILE_BYTES_MAX, &text->len)
                 : fly_file_load(AT_FDCWD, path, FILE_FOLLOW, MACHINES_FILE_BYTES_MAX, &text->len);
    if (text->data == NULL && errno == EFBIG) {
        command_usage("%.200s is larger than %d MiB", path, MACHINES_FILE_BYTES_MAX >> 20);
    }
    if (text->data == NULL) {
        command_usage("cannot read %.200s: %s", path, strerror(errno));
    }
    const char *slash = strrchr(path, '/');
    text_clean(slash != NULL ? slash + 1 : path, input->name, sizeof input->name);
    input->request.name = input->name;
    input->request.region = input->region;
}

static int send_file(struct command *command, const Fly__V1__ApplyMachinesRequest *request,
                     struct rpc_reply *reply)
{
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (machines_file_apply(&command->session, request, command->timeout_ms, reply, &failure) !=
        FLY_OK) {
        const bool doubtful =
            !request->plan && failure.sent &&
            (failure.status == FLY_UNAVAILABLE || failure.status == FLY_CANCELLED ||
             failure.status == FLY_DEADLINE_EXCEEDED);
        command_explain_old(command, &failure);
        if (doubtful) {
            command_say(command, "the file may still take effect; applying it again is safe");
        }
        code = !session_interrupted() && doubtful
                   ? command_fail_as(command, &failure, EXIT_TRY_AGAIN)
                   : command_fail(command, &failure);
        for (size_t i = 1; failure.refusal != NULL && i < failure.refusal->n_bad_rows; i++) {
            command_say(command, "%s", failure.refusal->bad_rows[i]);
        }
    }
    failure_fini(&failure);
    return code;
}

/* --- output --- */

static uint32_t count_changes(const Fly__V1__ApplyMachinesReply *plan)
{
    return plan->added + plan->changed + plan->renamed + plan->removed;
}

/* "3 machines added, 1 removed", without a newline */
static void put_counts(const Fly__V1__ApplyMachinesReply *plan, const char *tense)
{
    const struct {
        uint32_t count;
        const char *verb;
    } counts[] = {{plan->added, "added"},
                  {plan->changed, "changed"},
                  {plan->renamed, "renamed"},
                  {plan->removed, "removed"},
                  {count_changes(plan) == 0 ? plan->machines : 0, "unchanged"}};
    bool first = true;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(counts); i++) {
        if (counts[i].count > 0 && first) {
            (void)printf("%u machine%s %s%s", counts[i].count, counts[i].count == 1 ? "" : "s",
                         tense, counts[i].verb);
            first = false;
        } else if (counts[i].count > 0) {
            (void)printf(", %u %s", counts[i].count, counts[i].verb);
        }
    }
}

enum { CELLS = 10 };

struct cells {
    char cores[16];
    char memory[FLY_TIME_TEXT_SIZE];
    char clean[FLY_TIME_TEXT_SIZE];
    const char *text[CELLS];
};

static void fill_cells(const Fly__V1__MachineRow *row, struct cells *out)
{
    *out = (struct cells){.text = {row->name, row->region, out->cores, out->memory,
                                   row->unavailable ? "unavailable" : "available",
                                   row->address[0] != '\0' ? row->address : "-",
                                   row->labels[0] != '\0' ? row->labels : "-",
                                   row->devices[0] != '\0' ? row->devices : "-",
                                   row->clean_s != 0 ? out->clean : "-",
                                   row->teams[0] != '\0' ? row->teams : "-"}};
    if (row->clean_s != 0) {
        fly_duration_format(row->clean_s, out->clean);
    }
    (void)snprintf(out->cores, sizeof out->cores, "%u", row->cores - row->cores_allocated);
    fly_size_format(row->memory_bytes - row->memory_allocated_bytes, out->memory);
}

static void add_change(struct table *table, const Fly__V1__MachineRowChange *c)
{
    const char *line[1 + CELLS] = {shape_machine_action(c)};
    char both[CELLS][TEXT_SIZE];
    struct cells before;
    struct cells after;

    if (c->before == NULL && c->after == NULL) {
        return;
    }
    fill_cells(c->before != NULL ? c->before : c->after, &before);
    fill_cells(c->after != NULL ? c->after : c->before, &after);
    for (size_t i = 0; i < CELLS; i++) {
        (void)snprintf(both[i], sizeof both[i], "%s -> %s", before.text[i], after.text[i]);
        line[1 + i] = strcmp(before.text[i], after.text[i]) == 0 ? after.text[i] : both[i];
    }
    FLY_CHECK(table_add(table, line));
}

static json_t *shape_outcome(const struct input *input, const Fly__V1__ApplyMachinesReply *reply)
{
    json_t *result = shape_machines_applied(reply, input->plan);

    (void)json_object_update_new(result, shape_holdings(&input->holdings));
    return result;
}

static void put_plan(const struct command *command, const struct input *input,
                     const Fly__V1__ApplyMachinesReply *plan)
{
    static const struct table_column columns[1 + CELLS] = {
        {"ACTION", false},  {"NAME", false},   {"REGION", false},  {"CORES", true},
        {"MEMORY", true},   {"STATUS", false}, {"ADDRESS", false}, {"LABELS", false},
        {"DEVICES", false}, {"CLEAN", false},  {"TEAMS", false}};

    if (command->json) {
        command_put_json(shape_outcome(input, plan));
        return;
    }
    if (plan->n_changes > 0) {
        struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
        TABLE_OPTIONAL(table, "DEVICES", "CLEAN", "TEAMS");
        for (size_t i = 0; i < plan->n_changes; i++) {
            add_change(table, plan->changes[i]);
        }
        table_finish(table, stdout);
    }
    if (plan->n_changes < count_changes(plan)) {
        (void)printf("and %zu more\n", count_changes(plan) - plan->n_changes);
    }
    put_counts(plan, "would be ");
    (void)printf(" (the stored version is %" PRIu64 ")\n", plan->version);
}

static void say_waiting(const struct command *command, const Fly__V1__SlicesReply *told,
                        size_t waiting)
{
    char text[WAITING_ROW_TEXT_SIZE];

    if (waiting > 0) {
        command_say(
            command,
            "the file is stored, but %zu of its rows %s no machine yet: see `flyrpc doctor`",
            waiting, waiting == 1 ? "has" : "have");
    }
    for (size_t i = 0; told != NULL && i < told->n_waiting_rows && i < WAITING_ROWS_SHOWN_MAX;
         i++) {
        command_say(command, "%s", waiting_row_text(told->waiting_rows[i], text));
    }
    if (told != NULL && told->waiting_row_count > WAITING_ROWS_SHOWN_MAX) {
        command_say(command, "%" PRIu64 " more rows wait or were renamed",
                    told->waiting_row_count - WAITING_ROWS_SHOWN_MAX);
    }
}

static void put_result(struct command *command, const struct input *input,
                       const Fly__V1__ApplyMachinesReply *applied)
{
    struct machines_division division = {.peers = NULL};
    const char *separator = ": ";
    char name[FLY_NAME_SIZE];

    if (!input->detach) {
        machines_division_await(&command->session, command->timeout_ms, applied, &division);
    }
    if (command->json) {
        json_t *result = shape_outcome(input, applied);
        machines_division_add_json(result, &division);
        command_put_json(result);
    } else {
        put_counts(applied, "");
        for (void *at = json_object_iter(division.peers); at != NULL;
             at = json_object_iter_next(division.peers, at)) {
            text_clean(json_object_iter_key(at), name, sizeof name);
            (void)printf("%s%s has %lld", separator, name,
                         json_integer_value(json_object_iter_value(at)));
            separator = ", ";
        }
        (void)putchar('\n');
    }
    say_waiting(command, division.told, division.waiting);
    machines_division_fini(&division);
}

static void say_in_use(const struct command *command, const Fly__V1__ApplyMachinesReply *plan)
{
    char names[TEXT_SIZE] = "";
    size_t used = 0;
    size_t count = 0;

    for (size_t i = 0; i < plan->n_changes; i++) {
        const Fly__V1__MachineRowChange *c = plan->changes[i];
        if (c->in_use && c->before != NULL && count++ < NAMES_SHOWN) {
            fly_text_append(names, sizeof names, &used, "%s%s", used > 0 ? ", " : "",
                            c->before->name);
        }
    }
    if (count > 0) {
        command_say(command, "these machines are in use, and keep their VMs: %s%s", names,
                    count > NAMES_SHOWN ? " and more" : "");
    }
}

/* Bookings come first, because no list of machines shows them. */
static void say_holdings(const struct command *command, const struct holdings *holdings)
{
    char text[HOLDING_TEXT_SIZE];
    size_t shown = 0;

    if (holdings->count > 0) {
        command_say(command,
                    "a machine whose row is deleted or moved stays until nothing keeps it, "
                    "and its bookings still start. Such machines have:");
    }
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < holdings->count && shown < HOLDINGS_SHOWN; i++) {
            if ((holdings->items[i].kind == HOLDING_BOOKING) == (pass == 0)) {
                command_say(command, "  %s", holding_describe(&holdings->items[i], text));
                shown++;
            }
        }
    }
    if (shown < holdings->count) {
        command_say(command, "  and %zu more, which --json lists", holdings->count - shown);
    }
    if ((holdings->incomplete & HOLDINGS_BOOKED) != 0) {
        command_say(command,
                    "warning: the deleted or moved machines may have further reservations and "
                    "bookings: %s",
                    holdings->failure.status != FLY_OK ? holdings->failure.message
                                                       : "a peer does not answer");
    }
}

/* --- the steps --- */

#define UNCONFIRMED_HINT "nothing was changed: --plan shows the changes, and --yes confirms them"

/* A script is refused rather than trusted, because a failed export may have cut its file short. */
static int confirm(struct command *command, const Fly__V1__ApplyMachinesReply *plan)
{
    struct failure refusal = {
        .status = FLY_FAILED_PRECONDITION, .connected = true, .hint = UNCONFIRMED_HINT};
    char *text = refusal.message;
    const size_t max = sizeof refusal.message;
    size_t used = 0;

    if (plan->removed == 0) {
        fly_text_append(text, max, &used, "the file replaces a damaged one");
    } else {
        fly_text_append(text, max, &used, "the file removes %u machine%s", plan->removed,
                        plan->removed == 1 ? "" : "s");
    }
    for (size_t i = 0; i < plan->removed && i < plan->n_changes && i < NAMES_SHOWN; i++) {
        const Fly__V1__MachineRow *row = plan->changes[i]->before;
        fly_text_append(text, max, &used, "%s%s", i == 0 ? ": " : ", ",
                        row != NULL ? row->name : "");
    }
    if (plan->removed > NAMES_SHOWN) {
        fly_text_append(text, max, &used, " and %u more", plan->removed - NAMES_SHOWN);
    }
    if (!command_asks(command)) {
        return command_fail(command, &refusal);
    }
    command_say(command, "%s", text);
    if (command_confirm(command, "Apply the file?")) {
        return EXIT_DONE;
    }
    return session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR;
}

/* A peer of the previous release has only the flags. */
static size_t list_erased(const Fly__V1__ApplyMachinesReply *plan,
                          const char *out[static ERASED_MAX])
{
    size_t count = 0;

    for (; count < plan->n_erased && count < ERASED_MAX; count++) {
        out[count] = plan->erased[count]->contents;
    }
    if (count == 0) {
        out[count] = "addresses";
        count += plan->erases_addresses != 0;
        out[count] = "labels";
        count += plan->erases_labels != 0;
        out[count] = "devices";
        count += plan->erases_devices != 0;
    }
    return count;
}

/* A spreadsheet with other titles erases columns, and launches depend on them. */
static int confirm_erasure(struct command *command, const Fly__V1__ApplyMachinesReply *plan)
{
    const char *erased[ERASED_MAX];
    const size_t count = list_erased(plan, erased);
    char what[160] = "";
    size_t used = 0;

    for (size_t i = 0; i < count; i++) {
        fly_text_append(what, sizeof what, &used, "%s%s",
                        i == 0          ? ""
                        : i + 1 < count ? ", "
                                        : " and ",
                        erased[i]);
    }
    if (!command_asks(command)) {
        struct failure refusal = {
            .status = FLY_FAILED_PRECONDITION, .connected = true, .hint = UNCONFIRMED_HINT};
        (void)snprintf(refusal.message, sizeof refusal.message, "the file erases all %s", what);
        return command_fail(command, &refusal);
    }
    if (command_confirm(command, "Apply the file, and erase all %s?", what)) {
        return EXIT_DONE;
    }
    return session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR;
}

/* The plan's warning has named the machines. */
static int confirm_opening(struct command *command, const Fly__V1__ApplyMachinesReply *plan)
{
    const char *plural = plan->opened == 1 ? "" : "s";

    if (!command_asks(command)) {
        struct failure refusal = {
            .status = FLY_FAILED_PRECONDITION, .connected = true, .hint = UNCONFIRMED_HINT};
        (void)snprintf(refusal.message, sizeof refusal.message,
                       "the file empties the teams of %u machine%s", plan->opened, plural);
        return command_fail(command, &refusal);
    }
    if (command_confirm(command, "Open %u machine%s to everybody?", plan->opened, plural)) {
        return EXIT_DONE;
    }
    return session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR;
}

static int store(struct command *command, struct input *input, Fly__V1__ApplyMachinesReply *plan)
{
    Fly__V1__ApplyMachinesRequest *request = &input->request;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request->plan = false;
    request->replaces = plan->version;
    const bool asks = !request->confirmed;
    if (asks && plan->opened > 0) {
        code = confirm_opening(command, plan);
        request->confirmed = true;
    }
    if (asks && code == EXIT_DONE && (plan->removed > 0 || plan->damaged)) {
        code = confirm(command, plan);
        request->confirmed = true;
    } else if (asks && code == EXIT_DONE &&
               (plan->n_erased > 0 || plan->erases_addresses || plan->erases_labels ||
                plan->erases_devices)) {
        code = confirm_erasure(command, plan);
        request->confirmed = true;
    }
    if (code == EXIT_DONE && (count_changes(plan) > 0 || plan->damaged)) {
        code = send_file(command, request, &reply);
        if (code == EXIT_DONE) { /* the plan has the changes even if the call was repeated */
            plan->version = ((const Fly__V1__ApplyMachinesReply *)reply.message)->version;
            command_did(command, "the machines file was stored");
        }
    }
    if (code == EXIT_DONE) {
        put_result(command, input, plan);
    }
    rpc_reply_fini(&reply);
    return code;
}

static int follow_plan(struct command *command, struct input *input,
                       Fly__V1__ApplyMachinesReply plan)
{
    for (size_t i = 0; i < plan.n_warnings; i++) {
        command_say(command, "warning: %s", plan.warnings[i]);
    }
    if (plan.damaged) {
        command_say(command, "warning: most peers have lost their copies of the stored file, so "
                             "this file may also remove machines that the plan does not list");
    }
    if (input->names_version && input->request.replaces != plan.version &&
        (count_changes(&plan) > 0 || plan.damaged)) {
        struct failure refusal = {
            .status = FLY_FAILED_PRECONDITION,
            .connected = true,
            .hint = "nothing was changed: `flyrpc machines export` prints that version"};
        (void)snprintf(refusal.message, sizeof refusal.message,
                       "the cluster's machines file has version %" PRIu64 ", not %" PRIu64,
                       plan.version, input->request.replaces);
        return command_fail(command, &refusal);
    }
    machines_file_find_holdings(&input->holdings, &command->session, &plan, command->timeout_ms);
    say_holdings(command, &input->holdings);
    if (input->plan) {
        put_plan(command, input, &plan);
        say_in_use(command, &plan);
        return EXIT_DONE;
    }
    return store(command, input, &plan);
}

COMMAND_MAIN(command_machines_apply)
{
    struct input input = {.request = FLY__V1__APPLY_MACHINES_REQUEST__INIT};
    const struct command_spec spec = {
        .name = "flyrpc machines apply",
        .args_doc = "FILE",
        .doc = "Stores the cluster's machines file, whose rows the peers divide.\v"
               "FILE is a table with columns such as name, address, region, cores and memory, or - "
               "for standard input. Names and addresses are enough for machines that are reserved "
               "whole. FILE replaces the whole stored file. A removed machine keeps its VMs and "
               "bookings, but "
               "takes no more. Needs a token with scope admin, and read to name them.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &input,
    };
    struct rpc_reply plan = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    read_file(&input, command.words[0]);
    input.request.plan = true;
    int code = send_file(&command, &input.request, &plan);
    if (code == EXIT_DONE) {
        code = follow_plan(&command, &input, *(const Fly__V1__ApplyMachinesReply *)plan.message);
    }
    rpc_reply_fini(&plan);
    holdings_fini(&input.holdings);
    free(input.request.text.data);
    return command_end(&command, code);
}
