/* flyrpc allow and flyrpc give - the guests and the offer of a reservation. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/input/nametext.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/lib/output/unknown_users.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/id.h"
#include "proto/model/guests.h"

enum { KEY_UNDO = 0x200 };

struct access_command {
    struct command command;
    bool undoes; /* --remove or --withdraw */
    Fly__V1__AccessChange change;
    bool has_warned[COMMAND_VARIABLE_WORDS_MAX];
};

static void take(int key, const char *value, void *user)
{
    (void)key;
    (void)value;
    ((struct access_command *)user)->undoes = true;
}

static void put_sentence(const Fly__V1__ChangeAccessRequest *q, const Fly__V1__ChangeAccessReply *r)
{
    const Fly__V1__Vm *vm = r->vm;
    const bool is_booking = vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED;
    char line[RPC_TEXT_SIZE];
    char clean[RPC_TEXT_SIZE];

    if (q->change == FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_ALLOWED) {
        (void)snprintf(
            line, sizeof line, "%.63s may log in to %.63s %s %.16s.", q->user, vm->machine,
            is_booking ? "during the booking" : "until the end of the reservation", vm->id);
    } else if (q->change == FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_DISALLOWED) {
        (void)snprintf(line, sizeof line, "%.63s is %s a guest of %.16s on %.63s.", q->user,
                       r->unchanged ? "not" : "no longer", vm->id, vm->machine);
    } else if (q->change == FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_OFFERED) {
        (void)snprintf(line, sizeof line,
                       "%.63s is offered to %.63s, who accepts with `flyrpc reserve --take %.63s`.",
                       vm->machine, q->user, vm->machine);
    } else if (vm->offered_to[0] != '\0') {
        (void)snprintf(line, sizeof line, "%.63s stays offered to %.63s.", vm->machine,
                       vm->offered_to);
    } else {
        (void)snprintf(line, sizeof line, "%.63s is %s on offer.", vm->machine,
                       r->unchanged ? "not" : "no longer");
    }
    text_clean(line, clean, sizeof clean);
    (void)printf("%s\n", clean);
    (void)fflush(stdout);
}

/* `word` 0: the change names no user. `last` gets the VM as JSON. */
static int change_one(struct access_command *a, const char *vm, int word, json_t **last)
{
    Fly__V1__ChangeAccessRequest request = FLY__V1__CHANGE_ACCESS_REQUEST__INIT;
    struct command *command = &a->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.vm = (char *)(uintptr_t)vm;
    request.change = a->change;
    request.user = (char *)(uintptr_t)(word > 0 ? command->words[word] : "");
    const enum fly_status status =
        command_try(command, &rpc_edge_change_access, &request.base, &reply, &failure);
    const Fly__V1__ChangeAccessReply *r = (const Fly__V1__ChangeAccessReply *)reply.message;

    if (status != FLY_OK) {
        code = command_fail_vm(command, &failure, true);
    } else if (r->vm == NULL) {
        code = command_show_vm(command, NULL);
    } else {
        const bool was_unchanged = !json_is_false(json_object_get(*last, "unchanged"));
        command_did(command, "the access to VM %s was changed", vm);
        json_decref(*last);
        *last = shape_vm(r->vm);
        (void)json_object_set_new(*last, "unchanged", json_boolean(r->unchanged && was_unchanged));
        if (!command->json) {
            put_sentence(&request, r);
        }
        if (r->unknown_user && !a->has_warned[word]) {
            a->has_warned[word] = true;
            command_say(command, "warning: " UNKNOWN_USER_WARNING, request.user);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* One refusal spares none of the other changes, so that a removal goes as far as it can. */
static int change_all(struct access_command *a, const json_t *ids)
{
    struct command *command = &a->command;
    const size_t count = json_array_size(ids);
    json_t *results = json_array();
    int code = EXIT_DONE;
    int last = EXIT_DONE;

    for (size_t i = 0; i < count; i++) {
        json_t *vm = NULL;
        for (int word = command->word_count > 1;
             word < command->word_count && last != EXIT_NO_EDGE && !session_interrupted(); word++) {
            last = change_one(a, json_string_value(json_array_get(ids, i)), word, &vm);
            code = code == EXIT_DONE || last == EXIT_TRY_AGAIN ? last : code;
        }
        (void)json_array_append_new(results, vm);
    }
    if (command->json && count > 1) {
        command_put_json_lines(json_incref(results));
    } else if (command->json && json_array_size(results) == 1) {
        command_put_json(json_incref(json_array_get(results, 0)));
    }
    json_decref(results);
    return code == EXIT_DONE && session_interrupted() ? EXIT_INTERRUPTED : code;
}

static bool has_named_guest(const struct command *command, const Fly__V1__Vm *vm)
{
    for (int i = 1; i < command->word_count; i++) {
        if (guests_have(vm->guests, command->words[i])) {
            return true;
        }
    }
    return false;
}

static bool is_in_group(const struct vm_group *group, const char *id)
{
    for (size_t i = 0; i < vm_group_count(group); i++) {
        if (strcmp(vm_group_id(group, i), id) == 0) {
            return true;
        }
    }
    return false;
}

/* A running reservation hides the bookings of its name, whose guests would return at their start.
 */
static enum fly_status add_hidden_bookings(struct command *command, const struct vm_group *group,
                                           json_t *ids, struct failure *failure)
{
    struct name_group booked = {0};
    struct token_claims claims;
    struct fly_error error;
    char name[FLY_NAME_SIZE];

    if (strcasecmp(command->words[0], group->id) == 0 ||
        nametext_read(command->words[0], name, &error) != FLY_OK ||
        !token_claims_peek(command->settings.token, &claims)) {
        return FLY_OK;
    }
    const struct name_query query = {.name = name,
                                     .user = claims.subject,
                                     .only_booked = true,
                                     .with_missed = true,
                                     .timeout_ms = command->timeout_ms};
    const enum fly_status status = name_group_fetch(&booked, &command->session, &query, failure);

    for (size_t i = 0; i < booked.count; i++) {
        if (has_named_guest(command, booked.vms[i]) && !is_in_group(group, booked.vms[i]->id)) {
            (void)json_array_append_new(ids, json_string(booked.vms[i]->id));
        }
    }
    name_group_fini(&booked);
    return status;
}

static int change_group(struct access_command *a, const struct vm_group *group)
{
    struct failure failure = {0};
    json_t *ids = json_array();

    for (size_t i = 0; i < vm_group_count(group); i++) {
        (void)json_array_append_new(ids, json_string(vm_group_id(group, i)));
    }
    const bool is_complete = a->change != FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_DISALLOWED ||
                             add_hidden_bookings(&a->command, group, ids, &failure) == FLY_OK;
    int code = change_all(a, ids);

    if (code == EXIT_DONE && !is_complete) {
        code = command_fail(&a->command, &failure);
    }
    failure_fini(&failure);
    json_decref(ids);
    return code;
}

static int change(struct access_command *a)
{
    struct command *command = &a->command;
    struct vm_group group = {.id = ""};
    int code = EXIT_DONE;

    for (int i = 1; i < command->word_count; i++) {
        if (!fly_name_ok(command->words[i])) {
            command_usage("'%.70s' is not a user's name: use 1 to 63 of a-z, 0-9 and -",
                          command->words[i]);
        }
    }
    if (command_requires(command, CHANGE_GUESTS, &code)) {
        command_vm_group(command, 0, VM_GROUP_CHANGE, &group);
        code = change_group(a, &group);
    }
    vm_group_fini(&group);
    return code;
}

COMMAND_MAIN(command_allow)
{
    static const struct argp_option options[] = {
        {"remove", KEY_UNDO, NULL, 0, "Take the access of these guests away", 0}, {0}};
    static struct access_command a;
    const struct command_spec spec = {
        .name = "flyrpc allow",
        .args_doc = "VM USER...",
        .doc = "Lets guests log in to the machine of your reservation or booking, until that "
               "ends.\v"
               "VM is its id, its name, or the name of the machine that you hold. A name covers "
               "all your reservations or bookings that have it. A guest may only log in, and needs "
               "no team and no quota. Only the owner or an admin names guests.",
        .words_min = 2,
        .words_max = COMMAND_VARIABLE_WORDS_MAX,
        .options = options,
        .take = take,
        .user = &a,
    };

    command_begin(&a.command, &spec, argc, argv);
    a.change = a.undoes ? FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_DISALLOWED
                        : FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_ALLOWED;
    const int code = change(&a);
    if (code == EXIT_DONE && a.undoes && !a.command.json) {
        command_say(&a.command, "their `flyrpc ssh` sessions end, but their other open logins to "
                                "a shared account stay");
    }
    return command_end(&a.command, code);
}

COMMAND_MAIN(command_give)
{
    static const struct argp_option options[] = {
        {"withdraw", KEY_UNDO, NULL, 0, "Withdraw the offer; USER is then optional", 0}, {0}};
    static struct access_command a;
    const struct command_spec spec = {
        .name = "flyrpc give",
        .args_doc = "VM [USER]",
        .doc = "Offers the machine that you have reserved to another user, with its files.\v"
               "It stays yours until that user runs 'flyrpc reserve --take MACHINE', and gets no "
               "cleaning in between. A new offer replaces the earlier one. A share, a booking and "
               "the reservation of a held command cannot be given.",
        .words_min = 1,
        .words_max = 2,
        .options = options,
        .take = take,
        .user = &a,
    };

    command_begin(&a.command, &spec, argc, argv);
    if (!a.undoes && a.command.word_count < 2) {
        command_usage("USER is missing: name the recipient, or pass --withdraw");
    }
    a.change = a.undoes ? FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_WITHDRAWN
                        : FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_OFFERED;
    const int code = change(&a);
    if (code == EXIT_DONE && !a.undoes) {
        command_say(&a.command, "you then get no new login, and your `flyrpc ssh` sessions end, "
                                "but your other open logins to a shared account stay");
    }
    return command_end(&a.command, code);
}
