/* flyrpc slice - the cluster's slices; who leads one; the last word about one that is lost. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/command/cluster/successor.h"
#include "client/command/machines_file/file_doubt.h"
#include "client/command/volume/suspension.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { SLICE_DIGITS = 6, KEY_YES = 1, LOOK_MS = 100, LOOKS = 100 };

static int by_id(const void *x, const void *y)
{
    const Fly__V1__SliceInfo *const *a = x;
    const Fly__V1__SliceInfo *const *b = y;

    return strcmp((*a)->slice, (*b)->slice);
}

static void add_row(struct table *table, const Fly__V1__SliceInfo *slice)
{
    char machines[16];
    char cores_free[CORES_TEXT_SIZE];
    char cores[2 * CORES_TEXT_SIZE];
    char memory_free[FLY_TIME_TEXT_SIZE];
    char memory_total[FLY_TIME_TEXT_SIZE];
    char memory[2 * FLY_TIME_TEXT_SIZE];

    (void)snprintf(machines, sizeof machines, "%u", slice->machines);
    (void)snprintf(
        cores, sizeof cores, "%s/%llu",
        machine_free_cores_text(slice->cores_free, slice->extra_millicores_free, cores_free),
        (unsigned long long)slice->cores_total);
    fly_size_format(slice->memory_free_bytes, memory_free);
    fly_size_format(slice->memory_total_bytes, memory_total);
    (void)snprintf(memory, sizeof memory, "%s/%s", memory_free, memory_total);
    FLY_CHECK(table_add(table, (const char *const[]){slice->slice,
                                                     slice->owner[0] != '\0' ? slice->owner : "-",
                                                     slice->state, machines, cores, memory}));
}

static void put_notes(const Fly__V1__SliceInfo *slice)
{
    char note[RPC_TEXT_SIZE];
    char age[COMMAND_AGE_TEXT];

    if (slice->reason[0] != '\0') {
        (void)snprintf(note, sizeof note, "%s: %s", slice->state, slice->reason);
        command_put_note(slice->slice, note);
    }
    if (slice->stale_ms > COMMAND_STALE_MS && strcmp(slice->state, "forgotten") != 0) {
        command_age_text(slice->stale_ms, age);
        (void)snprintf(note, sizeof note, "no update for %s: free capacity may be stale", age);
        command_put_note(slice->slice, note);
    }
    if (slice->cordoned > 0) {
        (void)snprintf(note, sizeof note, "%u of its machines %s cordoned: see 'flyrpc machines'",
                       slice->cordoned, slice->cordoned == 1 ? "is" : "are");
        command_put_note(slice->slice, note);
    }
}

static void put_table(Fly__V1__SliceInfo *const *slices, size_t count)
{
    static const struct table_column columns[] = {
        {"SLICE", false},   {"OWNER", false},           {"STATE", false},
        {"MACHINES", true}, {"CORES FREE/TOTAL", true}, {"MEMORY FREE/TOTAL", true}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "MACHINES", "CORES FREE/TOTAL", "MEMORY FREE/TOTAL");
    for (size_t i = 0; i < count; i++) {
        add_row(table, slices[i]);
    }
    table_finish(table, stdout);
    for (size_t i = 0; i < count; i++) {
        put_notes(slices[i]);
    }
}

static int list(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster slice list",
        .doc = "Lists the slices with their owners, states and free capacity.\v"
               "Needs a token with scope read.",
    };
    Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_admin_slices, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__SlicesReply *message = (const Fly__V1__SlicesReply *)reply.message;
        if (message->n_slices > 0) {
            qsort(message->slices, message->n_slices, sizeof(Fly__V1__SliceInfo *), by_id);
        }
        if (command.json) {
            for (size_t i = 0; i < message->n_slices; i++) {
                command_put_json_element(shape_slice(message->slices[i]), i);
            }
            command_end_json_elements(message->n_slices);
        } else {
            put_table(message->slices, message->n_slices);
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static const char *take_slice(const char *word)
{
    if (strlen(word) != SLICE_DIGITS || strspn(word, "0123456789abcdef") != SLICE_DIGITS) {
        command_usage("invalid slice id '%.40s': must be %d hex digits, such as 0a1b2c", word,
                      SLICE_DIGITS);
    }
    return word;
}

/* Borrowed from `reply`. NULL: it is not known, or the token is not one for reading. */
static const Fly__V1__SliceInfo *look_up(struct command *command, const char *slice,
                                         struct rpc_reply *reply)
{
    Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    const Fly__V1__SliceInfo *found = NULL;

    if (command_try(command, &rpc_admin_slices, &request.base, reply, NULL) == FLY_OK) {
        const Fly__V1__SlicesReply *message = (const Fly__V1__SlicesReply *)reply->message;
        for (size_t i = 0; i < message->n_slices; i++) {
            found = strcmp(message->slices[i]->slice, slice) == 0 ? message->slices[i] : found;
        }
    }
    return found;
}

static bool comes_to_lead(struct command *command, const char *slice, const char *node)
{
    bool leads = false;

    for (int looks = 0; !leads && looks < LOOKS && session_pause(LOOK_MS); looks++) {
        struct rpc_reply reply = {0};
        const Fly__V1__SliceInfo *info = look_up(command, slice, &reply);
        leads = info != NULL && strcmp(info->owner, node) == 0;
        rpc_reply_fini(&reply);
    }
    return leads;
}

static int move(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster slice move",
        .args_doc = "SLICE NODE",
        .doc = "Transfers leadership of a slice to another peer, or back to the slice's node.\v"
               "Launches continue during the move. While another peer leads, only machines of the "
               "cluster's file accept new VMs. The transfer lasts until either node stops. Needs a "
               "token with "
               "scopes admin and read.",
        .words_min = 2,
        .words_max = 2,
    };
    Fly__V1__MoveSliceRequest request = FLY__V1__MOVE_SLICE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.slice = (char *)(uintptr_t)take_slice(command.words[0]);
    request.node = (char *)(uintptr_t)command.words[1];
    const enum fly_status status =
        command_call(&command, &rpc_edge_move_slice, &request.base, true, &reply, &code);
    rpc_reply_fini(&reply);
    if (status != FLY_OK) {
        return command_end(&command, code);
    }
    if (!comes_to_lead(&command, request.slice, request.node)) {
        command_say(&command,
                    "the move was requested, but %s is not yet seen as the leader: check 'flyrpc "
                    "cluster slice list'",
                    request.node);
        return command_end(&command, session_interrupted() ? EXIT_INTERRUPTED : EXIT_TRY_AGAIN);
    }
    command_did(&command, "%s leads slice %s", request.node, request.slice);
    if (command.json) {
        command_put_json(json_pack("{s:o, s:o}", "slice", shape_text(request.slice), "owner",
                                   shape_text(request.node)));
    } else {
        (void)printf("%s leads slice %s\n", request.node, request.slice);
    }
    return command_end(&command, code);
}

/* What is known of it, for who is about to give it up. */
static void say_what_it_is(struct command *command, const char *slice)
{
    struct rpc_reply reply = {0};
    const Fly__V1__SliceInfo *info = look_up(command, slice, &reply);

    if (info != NULL) {
        command_say(command, "slice %s: %s, owner %s, %u machines, %llu of %llu cores used", slice,
                    info->state, info->owner[0] != '\0' ? info->owner : "<none>", info->machines,
                    (unsigned long long)(info->cores_total - info->cores_free),
                    (unsigned long long)info->cores_total);
    }
    rpc_reply_fini(&reply);
}

/* A person types the slice's id. */
static bool confirmed(struct command *command, const char *slice)
{
    char line[64] = "";

    say_what_it_is(command, slice);
    command_say(command, "this declares slice %s permanently lost in the whole cluster:", slice);
    (void)fputs("  - the slice's VMs are considered gone, and no node manages them any more\n"
                "  - an idempotency key stored in the slice can launch a second VM elsewhere\n"
                "  - a machines file that no remaining peer has is lost\n"
                "  - if the owner comes back, the slice stays quarantined and its VMs are orphans\n"
                "If the owner may come back, wait for it instead.\n",
                stderr);
    (void)fprintf(stderr, "Type the slice's id to confirm: ");
    if (fgets(line, sizeof line, stdin) == NULL) {
        (void)fputc('\n', stderr);
        return false;
    }
    line[strcspn(line, "\r\n")] = '\0';
    command->session.limits = (struct session_limits){0}; /* a person's time is not the calls' */
    return strcmp(line, slice) == 0;
}

static int forget(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"yes", KEY_YES, NULL, 0, "Do not ask for confirmation", 0},
        {0},
    };
    bool yes = false;
    const struct command_spec spec = {
        .name = "flyrpc cluster slice forget",
        .args_doc = "SLICE",
        .doc = "Declares a slice permanently lost. Use only if its owner will never come back.\v"
               "The slice's VMs are considered gone. If the owner does come back, the slice stays "
               "quarantined and its VMs are listed as orphans. Needs a token with scope admin.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = command_take_flag,
        .user = &yes,
    };
    Fly__V1__ForgetSliceRequest request = FLY__V1__FORGET_SLICE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    const char *slice = take_slice(command.words[0]);
    if (!yes && isatty(STDIN_FILENO) == 0) {
        command_usage("cannot ask for confirmation: if slice %s is permanently lost, use --yes",
                      slice);
    }
    if (!yes && !confirmed(&command, slice)) {
        command_say(&command, "nothing was changed");
        return command_end(&command, session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR);
    }
    request.slice = (char *)(uintptr_t)slice;
    const enum successor_need need = successor_need_find(&command, slice);
    const struct file_doubt doubt = file_doubt_find_first(&command);
    if (command_call(&command, &rpc_admin_forget_slice, &request.base, true, &reply, &code) ==
        FLY_OK) {
        command_did(&command, "slice %s was declared lost", slice);
        suspension_warn(&command, slice);
        file_doubt_warn(&command, doubt, slice);
        successor_warn(&command, need);
        successor_await(&command);
        if (command.json) {
            command_put_json(json_pack("{s:o,s:b}", "slice", shape_text(slice), "forgotten", true));
        } else {
            (void)printf("forgotten  slice %s\n", slice);
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

COMMAND_MAIN(command_slice)
{
    static const struct command_entry commands[] = {
        {"list", list, "List slices with their owners and free capacity", NULL},
        {"move", move, "Transfer leadership of a slice to another peer", "8e0a9e beta"},
        {"forget", forget, "Declare a slice permanently lost", "8e0a9e"},
    };

    return command_dispatch(
        "flyrpc cluster slice",
        "Manages slices: shards of cluster state, each for a group of machines.", commands,
        FLY_ARRAY_COUNT(commands), argc, argv);
}
