/* flyrpc trash - lists, restores and permanently deletes what was deleted. */
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/cli/print.h"
#include "client/command/apps/orders.h"
#include "client/command/trash/restore.h"
#include "client/command/trash/restore_app.h"
#include "client/deploy/deploy_calls.h"
#include "client/lib/absent_host.h"
#include "client/lib/app_output/shape_trash.h"
#include "client/lib/output/progress.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/trash.rpc.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"
#include "proto/model/mounts.h"

#define NO_REASON FLY__V1__REASON__REASON_NONE
#define SUBJECT_OPTION                                                                             \
    {                                                                                              \
        "subject", KEY_SUBJECT, "NAME", 0, "Owner of the entries (needs scope admin)", 0           \
    }

enum { KEY_SUBJECT = 0x200, KEY_NAME, KEY_ALL_USERS, KEY_YES, CELL_SIZE = 96, MINUTE_CHARS = 16 };

struct input {
    char *subject;
    char *name;
    bool all_users;
    bool yes;
};

static void take(int key, const char *value, void *user)
{
    struct input *in = user;

    if (key == KEY_NAME && !volume_name_ok(value)) {
        command_usage("'%.70s' is not a valid volume name", value);
    }
    if (key == KEY_SUBJECT && value[0] == '\0') {
        command_usage("--subject needs the name of a user");
    }
    if (key == KEY_SUBJECT || key == KEY_NAME) {
        *(key == KEY_NAME ? &in->name : &in->subject) = (char *)(uintptr_t)value;
    } else {
        *(key == KEY_YES ? &in->yes : &in->all_users) = true;
    }
}

static struct input no_input(void)
{
    static char empty[] = "";

    return (struct input){.subject = empty, .name = empty};
}

/* --- list --- */

static void format_machines(const json_t *entry, char out[static CELL_SIZE])
{
    const json_t *machines = json_object_get(entry, "machines");
    const size_t count = json_array_size(machines);

    (void)snprintf(out, CELL_SIZE, count > 1 ? "%.63s +%zu" : "%.63s",
                   json_string_value(json_array_get(machines, 0)), count - 1);
}

static void put_table(const json_t *entries, FILE *out)
{
    static const struct table_column columns[] = {
        {"ID", false},      {"KIND", false},    {"NAME", false},
        {"SIZE", true},     {"DELETED", false}, {"EXPIRES", false},
        {"MACHINE", false}, {"USER", false},    {"DETAIL", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "DELETED", "EXPIRES", "SIZE", "USER", "DETAIL", "MACHINE");
    table_set_content(table, "DELETED", TABLE_TIMES);
    table_set_content(table, "EXPIRES", TABLE_TIMES);
    table_set_content(table, "DETAIL", TABLE_SENTENCES);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *e = json_array_get(entries, i);
        const json_int_t bytes = json_integer_value(json_object_get(e, "bytes"));
        char size[PROGRESS_SIZE_TEXT] = "";
        char machines[CELL_SIZE];
        char deleted[CELL_SIZE];
        char expires[CELL_SIZE];
        if (bytes > 0) {
            progress_size_text((uint64_t)bytes, size);
        }
        format_machines(e, machines);
        (void)snprintf(deleted, sizeof deleted, "%.*sZ", MINUTE_CHARS,
                       fly_json_text(e, "deleted_at"));
        (void)snprintf(expires, sizeof expires, "%.*sZ", MINUTE_CHARS,
                       fly_json_text(e, "expires_at"));
        FLY_CHECK(table_add(
            table, (const char *const[]){fly_json_text(e, "id"), fly_json_text(e, "kind"),
                                         fly_json_text(e, "name"), size, deleted, expires, machines,
                                         fly_json_text(e, "user"), fly_json_text(e, "detail")}));
    }
    table_finish(table, out);
}

static void say_evicted(const struct command *command, const Fly__V1__TrashReply *told)
{
    json_t *evicted = shape_trash_entries(told, true);
    char machines[CELL_SIZE];

    for (size_t i = 0; i < json_array_size(evicted); i++) {
        const json_t *e = json_array_get(evicted, i);
        format_machines(e, machines);
        command_say(command,
                    "%s (%s %s) was deleted early, at %s, because %s needed the disk space",
                    fly_json_text(e, "id"), fly_json_text(e, "kind"), fly_json_text(e, "name"),
                    fly_json_text(e, "evicted_at"), machines);
    }
    json_decref(evicted);
}

static int list(int argc, char **argv)
{
    static const struct argp_option options[] = {SUBJECT_OPTION, {0}};
    struct input in = no_input();
    const struct command_spec spec = {
        .name = "flyrpc trash list",
        .doc = "Lists the deleted volumes, apps and files that you can restore.\v"
               "Needs a token with scope read; scope admin shows the entries of all users.",
        .options = options,
        .take = take,
        .user = &in,
    };
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.subject = in.subject;
    request.with_written = true;
    const Fly__V1__TrashReply *told =
        trash_call(&command, &rpc_trash_list, &request.base, &reply, &code);
    if (told != NULL) {
        json_t *entries = shape_trash_entries(told, false);
        if (command.json) {
            command_put_json_lines(json_incref(entries));
        } else {
            put_table(entries, stdout);
        }
        json_decref(entries);
        say_evicted(&command, told);
        code = trash_say_hosts(&command, told);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

/* --- finding an entry --- */

static bool is_meant(const Fly__V1__TrashEntry *e, const char *word, const char *owner)
{
    return strcmp(e->id, word) == 0 ||
           (strcmp(e->name, word) == 0 && strcmp(e->subject, owner) == 0 && e->evicted_ms == 0);
}

/* A name means such an entry only if no other entry has that name. */
static bool is_secondary(const Fly__V1__TrashEntry *e)
{
    return e->kind == FLY__V1__TRASH_KIND__TRASH_KIND_SNAPSHOT ||
           e->kind == FLY__V1__TRASH_KIND__TRASH_KIND_WRITTEN;
}

/* `word` is an id, or the name of exactly one entry of `owner`. NULL: *code is the exit code. */
static const Fly__V1__TrashEntry *find_entry(const struct command *command,
                                             const Fly__V1__TrashReply *told, const char *word,
                                             const char *owner, int *code)
{
    const Fly__V1__TrashEntry *found = NULL;
    const char *absent = ABSENT_HOST(told);
    bool has_other_kind = false;

    for (size_t i = 0; i < told->n_entries; i++) {
        has_other_kind = has_other_kind || (!is_secondary(told->entries[i]) &&
                                            is_meant(told->entries[i], word, owner));
    }
    for (size_t i = 0; i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        if (!is_meant(e, word, owner) || (has_other_kind && is_secondary(e))) {
            continue;
        }
        if (found != NULL && strcmp(found->id, e->id) != 0) {
            *code = deploy_refuse(command, FLY_FAILED_PRECONDITION, NO_REASON,
                                  "several entries have the name '%.63s', such as %s and %s: give "
                                  "an id from `flyrpc trash list`",
                                  word, found->id, e->id);
            return NULL;
        }
        found = found == NULL || e->evicted_ms == 0 ? e : found;
    }
    if (found != NULL && (strcmp(found->id, word) == 0 || told->n_unreachable == 0)) {
        if (strcmp(found->id, word) != 0) { /* such a host may have another entry of the name */
            (void)trash_say_hosts(command, told);
        }
        return found;
    }
    (void)trash_say_hosts(command, told);
    if (absent != NULL) {
        *code = deploy_refuse(command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                              "host %s may have '%.63s': try again when it is back%s", absent, word,
                              found != NULL ? ", or give an id" : "");
    } else {
        *code = deploy_refuse(command, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND,
                              "the trash has no entry '%.63s': see `flyrpc trash list`", word);
    }
    return NULL;
}

/* --- restore --- */

static int restore_entry(struct command *command, const Fly__V1__TrashEntry *entry,
                         const char *name)
{
    const char *kind = shape_trash_kind(entry->kind);
    const bool is_numbered =
        entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_SNAPSHOT && name[0] == '\0';
    char generated[CELL_SIZE];
    char line[2 * CELL_SIZE];

    if (name[0] == '\0' && (entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE ||
                            entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_WRITTEN)) {
        (void)snprintf(generated, sizeof generated, "%.40s-%.12s", entry->name, entry->id);
        name = generated;
    }
    const char *volume = name[0] != '\0' ? name : entry->name;
    if (entry->evicted_ms != 0) {
        return deploy_refuse(command, FLY_NOT_FOUND, NO_REASON,
                             "machine %s has deleted the entry, because it needed the disk space",
                             entry->machine);
    }
    if (entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_APP) {
        return name[0] == '\0' ? trash_restore_app(command, entry)
                               : deploy_refuse(command, FLY_INVALID_ARGUMENT, NO_REASON,
                                               "--name does not apply to an app");
    }
    const int code = trash_restore_data(command, entry, name);
    if (code != EXIT_DONE) {
        return code;
    }
    command_did(command, "the entry %s is restored", entry->id);
    if (is_numbered) {
        command_say(command,
                    "it is now the latest snapshot of the volume: `flyrpc volume restore "
                    "%s` replaces the data with it",
                    volume);
    }
    if (command->json) {
        command_put_json(json_pack("{s:o,s:s,s:o,s:o}", "id", shape_text(entry->id), "kind", kind,
                                   "name", shape_text(volume), "machine",
                                   shape_text(entry->machine)));
    } else {
        (void)snprintf(line, sizeof line, "%svolume %.63s on %.63s",
                       strcmp(kind, "files") == 0 ? "files of "
                       : is_numbered              ? "a snapshot of "
                                                  : "",
                       volume, entry->machine);
        command_put_line("restored", line);
    }
    return EXIT_DONE;
}

static int restore_named(struct command *command, const char *word, const struct input *in)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.subject = in->subject;
    request.with_written = true;
    const Fly__V1__TrashReply *told =
        trash_call(command, &rpc_trash_list, &request.base, &reply, &code);
    const struct token_claims claims = deploy_claims(command);
    const char *owner = in->subject[0] != '\0' ? in->subject : claims.subject;
    const Fly__V1__TrashEntry *entry =
        told != NULL ? find_entry(command, told, word, owner, &code) : NULL;
    if (entry != NULL) {
        code = restore_entry(command, entry, in->name);
    }
    rpc_reply_fini(&reply);
    return command_end(command, code);
}

static int restore(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"name", KEY_NAME, "VOLUME", 0, "Restore the data as a new volume with this name", 0},
        SUBJECT_OPTION,
        {0},
    };
    struct input in = no_input();
    const struct command_spec spec = {
        .name = "flyrpc trash restore",
        .args_doc = "ID|NAME",
        .doc = "Restores a volume, a snapshot, an app or files, and takes the entry out of the "
               "trash.\v"
               "A restore replaces nothing that exists. Needs a token with the scopes read and "
               "run.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &in,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    return restore_named(&command, command_plain(command.words[0]), &in);
}

int trash_order_main(const Fly__V1__StartDeployRequest *order)
{
    struct input in = no_input();
    struct command command;

    command_begin_for_node(&command, "flyrpc trash restore", NULL);
    in.name = order->trash_name;
    return restore_named(&command, order->trash_id, &in);
}

/* --- empty --- */

static bool is_requested(const Fly__V1__EmptyTrashRequest *request, const json_t *entry,
                         const char *owner)
{
    for (size_t i = 0; i < request->n_ids; i++) {
        if (strcmp(request->ids[i], fly_json_text(entry, "id")) == 0) {
            return true;
        }
    }
    return request->n_ids == 0 &&
           (request->all_users || strcmp(fly_json_text(entry, "user"), owner) == 0);
}

static bool confirm_emptying(struct command *command, const Fly__V1__TrashReply *told,
                             const Fly__V1__EmptyTrashRequest *request, const struct input *in,
                             const char *owner)
{
    json_t *entries = shape_trash_entries(told, false);
    const size_t listed = json_array_size(entries);

    for (size_t i = listed; i-- > 0;) {
        if (!is_requested(request, json_array_get(entries, i), owner)) {
            (void)json_array_remove(entries, i);
        }
    }
    const size_t count = json_array_size(entries);
    const bool asks = count > 0 && !in->yes && command_asks(command);
    if (request->n_ids == 0 && count < listed) {
        command_say(command, "entries of other users stay: %zu; --all-users includes them",
                    listed - count);
    }
    if (asks) {
        put_table(entries, stderr);
    }
    json_decref(entries);
    return !asks ||
           command_confirm(command, "Delete %s permanently?", count == 1 ? "it" : "these entries");
}

static int delete_entries(struct command *command, const Fly__V1__EmptyTrashRequest *request)
{
    struct rpc_reply reply = {0};
    char line[2 * CELL_SIZE];
    int code = EXIT_DONE;
    const Fly__V1__TrashReply *told =
        trash_call(command, &rpc_trash_empty, &request->base, &reply, &code);

    if (told != NULL) {
        json_t *entries = shape_trash_entries(told, false);
        command_did(command, "entries deleted from the trash: %zu", json_array_size(entries));
        for (size_t i = 0; !command->json && i < json_array_size(entries); i++) {
            const json_t *e = json_array_get(entries, i);
            (void)snprintf(line, sizeof line, "%.24s (%.16s %.63s)", fly_json_text(e, "id"),
                           fly_json_text(e, "kind"), fly_json_text(e, "name"));
            command_put_line("deleted", line);
        }
        if (command->json) {
            command_put_json_lines(json_incref(entries));
        } else if (json_array_size(entries) == 0) {
            command_put_line("deleted", "nothing");
        }
        json_decref(entries);
        code = trash_say_hosts(command, told);
    }
    rpc_reply_fini(&reply);
    return code;
}

static int empty_selected(struct command *command, const struct input *in)
{
    Fly__V1__ListTrashRequest listing = FLY__V1__LIST_TRASH_REQUEST__INIT;
    Fly__V1__EmptyTrashRequest request = FLY__V1__EMPTY_TRASH_REQUEST__INIT;
    char *ids[COMMAND_WORDS_MAX];
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.subject = listing.subject = in->subject;
    listing.with_written = true;
    request.all_users = in->all_users;
    request.ids = ids;
    const Fly__V1__TrashReply *told =
        trash_call(command, &rpc_trash_list, &listing.base, &reply, &code);
    const struct token_claims claims = deploy_claims(command);
    const char *owner = in->subject[0] != '\0' ? in->subject : claims.subject;
    for (int i = 0; told != NULL && i < command->word_count; i++) {
        const Fly__V1__TrashEntry *entry =
            find_entry(command, told, command_plain(command->words[i]), owner, &code);
        if (entry == NULL) {
            told = NULL;
        } else {
            ids[request.n_ids++] = entry->id;
        }
    }
    if (told != NULL) {
        code = confirm_emptying(command, told, &request, in, owner)
                   ? delete_entries(command, &request)
                   : EXIT_ERROR;
    }
    rpc_reply_fini(&reply);
    return code;
}

static int empty(int argc, char **argv)
{
    static const struct argp_option options[] = {
        SUBJECT_OPTION,
        {"all-users", KEY_ALL_USERS, NULL, 0, "Empty the trash of every user (needs scope admin)",
         0},
        CONFIRM_OPTION(KEY_YES),
        {0},
    };
    struct input in = no_input();
    const struct command_spec spec = {
        .name = "flyrpc trash empty",
        .args_doc = "[ID|NAME...]",
        .doc = "Permanently deletes these entries, or all of yours.\v"
               "Needs a token with the scopes read and destroy.",
        .words_max = COMMAND_WORDS_MAX,
        .options = options,
        .take = take,
        .user = &in,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (in.all_users && (in.subject[0] != '\0' || command.word_count > 0)) {
        command_usage("--all-users cannot be combined with --subject or with entries");
    }
    return command_end(&command, empty_selected(&command, &in));
}

COMMAND_MAIN(command_trash)
{
    static const struct command_entry commands[] = {
        {"list", list, "List what can be restored", NULL},
        {"restore", restore, "Restore a volume, an app or files", "shop"},
        {"empty", empty, "Permanently delete entries", NULL},
    };

    return command_dispatch("flyrpc trash",
                            "Manages deleted volumes, apps and files, which hosts keep for 7 days.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
