/* flyrpc users key - the public SSH keys that users keep in the cluster. */
#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/lib/ssh_keys.h"
#include "fly/v1/ssh_keys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/small_file.h"
#include "proto/base/time.h"
#include "proto/model/ssh_key.h"

enum { KEY_USER = 0x200, KEY_ALL, FILE_SIZE = 64 << 10 };

struct input {
    char *user;
    bool all;
};

static const struct argp_option user_option[] = {
    {"user", KEY_USER, "USER", 0, "Change another user's keys; needs the scope admin", 0}, {0}};

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == KEY_ALL) {
        input->all = true;
    } else {
        input->user = (char *)(uintptr_t)command_filter("--user", value);
    }
}

/* A private key must not leave this computer, so the edge is not the first to judge. */
static void read_key(const char *word, struct ssh_key *out)
{
    static char text[FILE_SIZE];
    struct fly_error error;

    if (ssh_key_parse(word, out, NULL) == FLY_OK) {
        return;
    }
    if (strstr(word, "PRIVATE KEY") != NULL) {
        command_usage("that is a private key: give the public one, whose file ends in .pub");
    }
    const enum fly_status status =
        strcmp(word, "-") == 0
            ? small_file_read_stdin(text, sizeof text, &error)
            : small_file_read(word, SMALL_FILE_PUBLIC, text, sizeof text, &error);
    if (status != FLY_OK || ssh_key_parse(text, out, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
}

static int send_change(struct command *command, const struct rpc_method *method,
                       const ProtobufCMessage *request, const char *verb)
{
    struct rpc_reply reply = {0};
    char line[RPC_TEXT_SIZE];
    int code = EXIT_DONE;

    if (command_requires(command, CHANGE_SSH_KEYS, &code) &&
        command_call(command, method, request, true, &reply, &code) == FLY_OK) {
        const Fly__V1__SshKeyChange *change = (const Fly__V1__SshKeyChange *)reply.message;
        (void)snprintf(line, sizeof line, "%.60s of %.63s", change->fingerprint, change->user);
        command_did(command, "the key %s was %s", line, verb);
        command->json ? command_put_json(shape_ssh_key_change(reply.message))
                      : command_put_line(verb, line);
    }
    rpc_reply_fini(&reply);
    return command_end(command, code);
}

static int add(int argc, char **argv)
{
    struct input input = {.user = ""};
    const struct command_spec spec = {
        .name = "flyrpc users key add",
        .args_doc = "FILE",
        .doc = "Stores a public SSH key, with which the gates of your machines admit you.\v"
               "FILE is a .pub file, its line, or - for stdin. Needs your own login or an admin: a "
               "token for CI cannot add a key.",
        .words_min = 1,
        .words_max = 1,
        .options = user_option,
        .take = take,
        .user = &input};
    Fly__V1__AddSshKeyRequest request = FLY__V1__ADD_SSH_KEY_REQUEST__INIT;
    struct command command;
    struct ssh_key key;
    char line[sizeof key.key + sizeof key.title];

    command_begin(&command, &spec, argc, argv);
    read_key(command.words[0], &key);
    (void)snprintf(line, sizeof line, "%s %s", key.key, key.title);
    request.key = line;
    request.user = input.user;
    return send_change(&command, &rpc_ssh_keys_add, &request.base, "added");
}

static int remove_key(int argc, char **argv)
{
    struct input input = {.user = ""};
    const struct command_spec spec = {
        .name = "flyrpc users key remove",
        .args_doc = "FINGERPRINT|FILE",
        .doc = "Removes a public SSH key from the cluster.\v"
               "Open logins stay, and so does a copy in a machine's key files.",
        .words_min = 1,
        .words_max = 1,
        .options = user_option,
        .take = take,
        .user = &input};
    Fly__V1__RemoveSshKeyRequest request = FLY__V1__REMOVE_SSH_KEY_REQUEST__INIT;
    struct command command;
    struct ssh_key key;

    command_begin(&command, &spec, argc, argv);
    request.fingerprint = (char *)(uintptr_t)command.words[0];
    if (strncmp(request.fingerprint, "SHA256:", strlen("SHA256:")) != 0) {
        read_key(command.words[0], &key);
        request.fingerprint = key.fingerprint;
    }
    request.user = input.user;
    return send_change(&command, &rpc_ssh_keys_remove, &request.base, "removed");
}

static void put_table(const Fly__V1__ListSshKeysReply *list)
{
    static const struct table_column columns[] = {{"USER", false},  {"FINGERPRINT", false},
                                                  {"TYPE", false},  {"TITLE", false},
                                                  {"ADDED", false}, {"BY", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char time[FLY_TIME_TEXT_SIZE];
    char type[FLY_NAME_SIZE];

    TABLE_RANK(table, "TITLE", "ADDED", "BY", "TYPE");
    table_set_content(table, "ADDED", TABLE_TIMES);
    table_set_content(table, "TITLE", TABLE_SENTENCES);
    for (size_t i = 0; i < list->n_keys; i++) {
        const Fly__V1__SshKey *key = list->keys[i];
        fly_time_format(key->added_at_ms, time);
        (void)snprintf(type, sizeof type, "%.*s", (int)strcspn(key->key, " "), key->key);
        FLY_CHECK(table_add(table, (const char *const[]){key->user, key->fingerprint, type,
                                                         key->title, time, key->added_by}));
    }
    table_finish(table, stdout);
}

static int list(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"user", KEY_USER, "USER", 0, "List another user's keys", 0},
        {"all", KEY_ALL, NULL, 0, "List the keys of all users", 0},
        {0}};
    struct input input = {.user = NULL};
    const struct command_spec spec = {.name = "flyrpc users key list",
                                      .doc = "Lists your public SSH keys.",
                                      .options = options,
                                      .take = take,
                                      .user = &input};
    Fly__V1__ListSshKeysRequest request = FLY__V1__LIST_SSH_KEYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (input.all && input.user != NULL) {
        command_usage("give only one of --user and --all");
    }
    request.users = &input.user;
    request.n_users = input.user != NULL;
    request.all = input.all;
    if (command_requires(&command, CHANGE_SSH_KEYS, &code) &&
        command_call(&command, &rpc_ssh_keys_list, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__ListSshKeysReply *found = (const Fly__V1__ListSshKeysReply *)reply.message;
        if (command.json) {
            command_put_json_lines(shape_ssh_keys(reply.message));
        } else if (found->n_keys > 0) {
            put_table(found);
        } else {
            command_say(&command, "no key is stored: see 'flyrpc users key add --help'");
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

/* --- print --- */

static bool is_removed(const Fly__V1__RemovedUsersReply *removed, const char *user)
{
    for (size_t i = 0; removed != NULL && i < removed->n_users; i++) {
        if (strcmp(removed->users[i], user) == 0) {
            return true;
        }
    }
    return false;
}

/* sshd reads this, so not even an edge can add an option or a line. `list` may be NULL. */
static json_t *keys_of(const Fly__V1__ListSshKeysReply *list, const char *user)
{
    json_t *keys = json_array();
    struct ssh_key key;

    for (size_t i = 0; list != NULL && i < list->n_keys; i++) {
        if (strcmp(list->keys[i]->user, user) == 0 &&
            ssh_key_parse(list->keys[i]->key, &key, NULL) == FLY_OK) {
            (void)json_array_append_new(keys, json_string(key.key));
        }
    }
    return keys;
}

static void put_keys(const struct command *command, const Fly__V1__RemovedUsersReply *removed,
                     const Fly__V1__ListSshKeysReply *list)
{
    json_t *users = json_array();

    for (int i = 0; i < command->word_count; i++) {
        const char *user = command->words[i];
        json_t *keys = keys_of(is_removed(removed, user) ? NULL : list, user);
        for (size_t k = 0; !command->json && k < json_array_size(keys); k++) {
            (void)puts(json_string_value(json_array_get(keys, k)));
        }
        (void)json_array_append_new(users,
                                    json_pack("{s:o,s:b,s:o}", "user", shape_text(user), "removed",
                                              is_removed(removed, user), "keys", keys));
    }
    command->json ? command_put_json_lines(users) : json_decref(users);
}

static int print(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc users key print",
        .args_doc = "USER...",
        .doc = "Prints the users' public SSH keys as lines for sshd.\v"
               "Exits 75 if no key holder answers. --json then still says which users are removed.",
        .words_min = 1,
        .words_max = COMMAND_VARIABLE_WORDS_MAX - 1};
    Fly__V1__RemovedUsersRequest of_removed = FLY__V1__REMOVED_USERS_REQUEST__INIT;
    Fly__V1__ListSshKeysRequest of_keys = FLY__V1__LIST_SSH_KEYS_REQUEST__INIT;
    struct rpc_reply removed = {0};
    struct rpc_reply keys = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    of_removed.users = of_keys.users = (char **)(uintptr_t)command.words;
    of_removed.n_users = of_keys.n_users = (size_t)command.word_count;
    if (ssh_keys_ask(&command.session, &rpc_ssh_keys_removed, &of_removed.base, command.timeout_ms,
                     &removed, &failure) != FLY_OK) {
        code = command_fail(&command, &failure);
    } else {
        if (ssh_keys_ask(&command.session, &rpc_ssh_keys_list, &of_keys.base, command.timeout_ms,
                         &keys, &failure) != FLY_OK) {
            command_say(&command, "cannot read the keys: %s", failure.message);
            code = EXIT_TRY_AGAIN;
        }
        put_keys(&command, (const Fly__V1__RemovedUsersReply *)removed.message,
                 code == EXIT_DONE ? (const Fly__V1__ListSshKeysReply *)keys.message : NULL);
    }
    failure_fini(&failure);
    rpc_reply_fini(&removed);
    rpc_reply_fini(&keys);
    return command_end(&command, code);
}

COMMAND_MAIN(command_users_key)
{
    static const struct command_entry commands[] = {
        {"add", add, "Store a public SSH key", "~/.ssh/id_ed25519.pub"},
        {"list", list, "List your keys", NULL},
        {"remove", remove_key, "Remove a key", "~/.ssh/id_rsa.pub"},
        {"print", print, "Print users' keys for sshd", "ana ben"},
    };

    return command_dispatch("flyrpc users key",
                            "Manages the public SSH keys with which users log in to machines.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
