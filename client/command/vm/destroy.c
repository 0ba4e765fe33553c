/* flyrpc destroy - ends VMs; doing it twice is no error. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_lifecycle.h"
#include "client/apps/app_word.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_search.h"
#include "client/cli/vm_word.h"
#include "client/lib/app_groups.h"
#include "client/lib/input/keytext.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/model/cordon_note.h"
#include "proto/model/placement.h"

enum { KEY_YES = 0x200, KEY_LABEL, KEY_REASON, KEY_FORCE, KEY_BOOKED };
enum { WORDS_MAX = 1024, LABELLED_SHOWN = 10 };
_Static_assert((int)WORDS_MAX <= (int)COMMAND_VARIABLE_WORDS_MAX,
               "a command has room for the words");

struct target {
    const char *word;                 /* NULL: it has the label */
    char id[VMID_TEXT_SIZE];          /* or a prefix */
    char passed_over[VMID_TEXT_SIZE]; /* as in struct vm_group */
    /* As the VM was before the destroy: */
    char about[HOLDING_TEXT_SIZE]; /* empty: unknown */
    int64_t end_ms;
    bool is_allocation;
    bool has_ended;
};

struct destroy {
    struct command command;
    const char *label;
    const char *reason; /* "": none */
    bool yes;
    bool force;
    bool booked;
    struct target *targets;
    size_t count;
    size_t room;
    struct vm_search search; /* for the label */
    size_t replica_count;    /* that have the label */
};

/* The cluster would replace a replica, and a whole app is too much to destroy by accident. */
static int refuse_app(struct command *command)
{
    struct failure failure = {.status = FLY_FAILED_PRECONDITION, .connected = true};
    struct app_view view = {0};
    const char *service = NULL;
    int code = app_word_existing(command, &view, &service);

    if (view.app != NULL && service != NULL) {
        command_usage("%.63s/%.63s is not a VM: stop it with 'flyrpc stop' or 'flyrpc scale', or "
                      "remove it from the app's files and deploy",
                      view.app->name, service);
    }
    if (view.app != NULL && view.got->may_change) {
        const char *name = view.app->name;
        (void)snprintf(failure.message, sizeof failure.message,
                       "%.63s is an app, so nothing was destroyed: use 'flyrpc apps destroy %.63s'",
                       name, name);
        (void)snprintf(failure.hint, sizeof failure.hint,
                       "to replace one replica, give its id from 'flyrpc ps %.63s'; vm/%.63s means "
                       "a VM of the same name",
                       name, name);
        code = command_fail_as(command, &failure, EXIT_ERROR);
    }
    app_view_fini(&view);
    return code;
}

/* --- choosing --- */

static struct target *add_target(struct destroy *d, const char *word, const char *id)
{
    for (size_t i = 0; d->label == NULL && i < d->count; i++) {
        if (strcmp(d->targets[i].id, id) == 0) {
            return &d->targets[i];
        }
    }
    if (d->count == d->room) {
        d->room = 2 * d->room + 1;
        d->targets = reallocarray(d->targets, d->room, sizeof *d->targets);
        FLY_CHECK(d->targets != NULL);
    }
    struct target *target = &d->targets[d->count++];
    *target = (struct target){.word = word};
    (void)snprintf(target->id, sizeof target->id, "%s", id);
    return target;
}

/* Without --timeout, the default limit holds for each VM. */
static void renew_limit(struct command *command)
{
    if (command->timeout_given_ms == 0) {
        session_limit(&command->session, 0, 0);
    }
}

/* A mistyped name can look like the beginning of an id, which only the edge can resolve. */
static int check_prefix(struct command *command, char id[static VMID_TEXT_SIZE])
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.vm = id;
    if (strlen(id) < VMID_DIGITS && !command->nameless &&
        command_try(command, &rpc_edge_status, &request.base, &reply, &failure) != FLY_OK) {
        command->found_vm = false;
        code = command_fail_vm(command, &failure, false);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* No policy stops an admin, so a script's clean-up would end a colleague's VM that has the name of
 * its own. A question names the owner, and a reason shows that another user's VM is meant. */
static int check_owner(struct destroy *d, struct target *target)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct command *command = &d->command;
    struct token_claims claims;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char id[VMID_TEXT_SIZE];
    int code = EXIT_DONE;

    if ((!d->yes && command_asks(command)) || d->reason[0] != '\0' ||
        (keytext_vm(target->word, id) && strcmp(id, target->id) == 0) ||
        !token_claims_peek(command->settings.token, &claims) ||
        (claims.scopes & TOKEN_SCOPE_ADMIN) == 0) {
        return EXIT_DONE;
    }
    request.vm = target->id;
    if (command_try(command, &rpc_edge_status, &request.base, &reply, &failure) != FLY_OK) {
        code = command_fail_vm(command, &failure, false);
    }
    const Fly__V1__Vm *vm =
        code == EXIT_DONE ? ((const Fly__V1__StatusReply *)reply.message)->vm : NULL;
    if (vm != NULL && strcmp(vm->subject, claims.subject) != 0) {
        struct failure refusal = {.status = FLY_FAILED_PRECONDITION, .connected = true};
        (void)snprintf(refusal.message, sizeof refusal.message,
                       "the VM %.63s belongs to %.63s, so nothing was destroyed", target->word,
                       vm->subject);
        (void)snprintf(refusal.hint, sizeof refusal.hint,
                       "to destroy it, give its id %s, or tell its owner why with --reason",
                       target->id);
        code = command_fail_as(command, &refusal, EXIT_ERROR);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

static void add_group(struct destroy *d, const char *word, const struct name_group *group)
{
    for (size_t i = 0; i < group->count; i++) {
        struct target *target = add_target(d, word, group->vms[i]->id);
        if (group->count > 1) {
            (void)holding_text(group->vms[i], target->about);
        }
    }
    if (group->hidden_bookings > 0) {
        command_say(&d->command,
                    "bookings of that name stay, unless you run 'flyrpc destroy %.63s --booked'",
                    word);
    }
}

/* Of the command's first word. */
static int choose_by_word(struct destroy *d)
{
    struct command *command = &d->command;
    struct vm_group group = {.id = ""};
    int code = EXIT_DONE;

    if (d->booked) {
        vm_group_of_bookings(command, command->words[0], &group);
    } else {
        command_vm_group(command, 0, VM_GROUP_RELEASE, &group);
    }
    if (group.named.count > 0) {
        add_group(d, command->words[0], &group.named);
    } else {
        struct target *target = add_target(d, command->words[0], group.id);
        memcpy(target->passed_over, group.passed_over, sizeof group.passed_over);
        code = command->word_count > 1 ? check_prefix(command, group.id) : EXIT_DONE;
        code = code == EXIT_DONE && !d->booked ? check_owner(d, target) : code;
    }
    vm_group_fini(&group);
    return code;
}

/* Resolves every word before anything is destroyed. The functions for words read the first one. */
static int choose_by_words(struct destroy *d)
{
    struct command *command = &d->command;
    int code = EXIT_DONE;

    for (int i = 0; i < command->word_count && code == EXIT_DONE; i++) {
        if (i > 0) {
            renew_limit(command);
        }
        command->words[0] = command->words[i];
        code = d->booked ? EXIT_DONE : refuse_app(command);
        code = code == EXIT_DONE ? choose_by_word(d) : code;
    }
    return code;
}

static void add_labelled(void *user, const Fly__V1__Vm *vm)
{
    struct destroy *d = user;

    if (app_groups_release(vm) != 0) {
        d->replica_count++;
    } else {
        (void)holding_text(vm, add_target(d, NULL, vm->id)->about);
    }
}

static int choose_by_label(struct destroy *d)
{
    Fly__V1__ListRequest filter = FLY__V1__LIST_REQUEST__INIT;
    struct command *command = &d->command;
    struct token_claims claims = {.subject = ""};
    struct failure failure = {0};
    int code = EXIT_DONE;

    /* An empty subject would match every user. The edge explains what is wrong with the token. */
    const bool knows_caller =
        token_claims_peek(command->settings.token, &claims) && claims.subject[0] != '\0';
    d->search = (struct vm_search){.visit = add_labelled, .user = d};
    filter.subject = claims.subject;
    filter.label = (char *)(uintptr_t)d->label;
    filter.state = d->booked ? FLY__V1__VM_STATE__VM_STATE_BOOKED : filter.state;
    if (vm_search_run(command, &d->search, filter, &failure) != FLY_OK) {
        code = command_fail(command, &failure);
    } else if (!knows_caller) {
        code = command_fail_text(command, "--label needs a token that names its user");
    } else if (d->replica_count > 0) {
        command_say(command, "%zu replicas of apps have the label, and stay", d->replica_count);
    } else if (d->count == 0 && !d->search.is_partial) {
        command_say(command, "none of your %s has the label %s", d->booked ? "bookings" : "VMs",
                    d->label);
    }
    failure_fini(&failure);
    return code;
}

/* --- asking --- */

/* Only a live VM has an end, so this comes before the destroy. The token may lack the scope. */
static void describe(struct command *command, struct target *target)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.vm = target->id;
    if (target->about[0] == '\0' &&
        command_try_once(command, &rpc_edge_status, &request.base, &reply)) {
        const Fly__V1__Vm *vm = ((const Fly__V1__StatusReply *)reply.message)->vm;
        if (vm != NULL) {
            (void)holding_text(vm, target->about);
            target->is_allocation = vm->workload.len == 0;
            target->end_ms = holding_end_ms(vm);
            target->has_ended = vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
        }
    }
    rpc_reply_fini(&reply);
}

static bool confirm_one(struct command *command, const struct target *target)
{
    if (target->about[0] == '\0') {
        return command_confirm(command, "Permanently destroy VM %s, whose owner is unknown?",
                               target->id);
    }
    return target->has_ended ||
           command_confirm(command, "Destroy %s%s?", target->about,
                           target->is_allocation ? "" : " with its disk permanently");
}

static bool confirm_several(struct destroy *d)
{
    struct command *command = &d->command;

    if (d->count == 0 || !command_asks(command)) {
        return true;
    }
    /* The VMs of a label are all the caller's own, but any word may name another user's. */
    for (size_t i = 0; i < d->count && (d->label == NULL || i < LABELLED_SHOWN); i++) {
        struct target *target = &d->targets[i];
        renew_limit(command);
        describe(command, target);
        command_say(command, "%s", target->about[0] != '\0' ? target->about : target->id);
    }
    return command_confirm(command, "Permanently destroy %zu VM%s%s%s?", d->count,
                           d->count == 1 ? "" : "s", d->label != NULL ? " with the label " : "",
                           d->label != NULL ? d->label : "");
}

/* --- destroying --- */

/* A drain destroys the old id after it has launched the replacement, so no destroy follows that
 * link. */
static void say_replacement(struct command *command, const Fly__V1__Vm *vm)
{
    if (vm->replaced_by[0] != '\0') {
        command_say(command,
                    "a drain has replaced %s with %s: to release that too, run 'flyrpc destroy %s'",
                    vm->id, vm->replaced_by, vm->replaced_by);
    }
}

static bool is_revoked(const Fly__V1__Vm *vm)
{
    return vm != NULL && vm->revoked_by[0] != '\0' &&
           vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED;
}

static void say_of_holder(struct destroy *d, const Fly__V1__DestroyReply *reply)
{
    const Fly__V1__Vm *vm = reply->vm;

    if (is_revoked(vm)) {
        command_say(&d->command,
                    "hint: if its holder is dead, 'flyrpc destroy --force %s' ends it now", vm->id);
    } else if (d->force && vm->held && !reply->already) {
        command_say(
            &d->command,
            "warning: the lease of %s has ended, but a surviving command may still run on %s",
            vm->id, vm->machine);
    }
}

/* The caller may have meant the living VM, so this is no success. */
static int refuse_passed_over(const struct command *command, const struct target *target,
                              struct failure *failure)
{
    *failure = (struct failure){
        .status = FLY_NOT_FOUND, .reason = FLY__V1__REASON__REASON_NOT_FOUND, .connected = true};
    (void)snprintf(failure->message, sizeof failure->message,
                   "your VM %.63s has ended; another user's VM has that name now, and stays: %s",
                   target->word, target->passed_over);
    (void)snprintf(failure->hint, sizeof failure->hint, "to destroy that VM, give its id");
    return command_fail_as(command, failure, EXIT_ERROR);
}

static Fly__V1__DestroyRequest request_of(const struct destroy *d, struct target *target)
{
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;

    request.vm = target->id;
    request.reason = (char *)(uintptr_t)d->reason;
    request.force = d->force;
    return request;
}

static int destroy_one(struct destroy *d)
{
    struct command *command = &d->command;
    struct target *target = &d->targets[0];
    const Fly__V1__DestroyRequest request = request_of(d, target);
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (target->passed_over[0] != '\0') {
        return refuse_passed_over(command, target, &failure);
    }
    if (!command->json) {
        describe(command, target);
    }
    if (!d->yes && !confirm_one(command, target)) {
        code = EXIT_ERROR;
    } else if (command_try(command, &rpc_edge_destroy, &request.base, &reply, &failure) != FLY_OK) {
        code = command_fail_vm(command, &failure, true);
    } else {
        const Fly__V1__DestroyReply *message = (const Fly__V1__DestroyReply *)reply.message;
        const Fly__V1__Vm *vm = message->vm;
        command_did(command, "VM %s is %s", vm != NULL ? vm->id : target->id,
                    is_revoked(vm) ? "revoked" : "destroyed");
        code = command_show_vm(command, vm);
        if (is_revoked(vm)) {
            command_say(
                command,
                "the VM is held, so it ends when its command has stopped, or with its lease");
        } else if (message->already) {
            command_say(command, "the VM was already destroyed");
        } else if (vm != NULL && vm->workload.len > 0) {
            app_say_replaced(command, vm);
        } else if (target->end_ms != 0) {
            char end[MOMENT_TEXT_SIZE];
            command_put_line("was until", command_time_text(target->end_ms, end));
        }
        if (vm != NULL) {
            say_of_holder(d, message);
            say_replacement(command, vm);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

static json_t *put_destroyed(struct command *command, const struct target *target,
                             const Fly__V1__DestroyReply *reply)
{
    char about[HOLDING_TEXT_SIZE];

    command_did(command, "the last VM that was destroyed is %s", reply->vm->id);
    if (!command->json) {
        command_put_note(is_revoked(reply->vm) ? "revoked, and ends when its command has stopped"
                         : reply->already      ? "already destroyed"
                                               : "destroyed",
                         target->about[0] != '\0' ? target->about : holding_text(reply->vm, about));
        (void)fflush(stdout);
    }
    if (!reply->already) {
        app_say_replaced(command, reply->vm);
    }
    say_replacement(command, reply->vm);
    return shape_vm(reply->vm);
}

/* Adds the VM or the error to `results`. */
static int destroy_next(struct destroy *d, struct target *target, json_t *results)
{
    const Fly__V1__DestroyRequest request = request_of(d, target);
    struct command *command = &d->command;
    const bool json = command->json;
    const bool is_passed_over = target->passed_over[0] != '\0';
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    json_t *result = NULL;
    int code = EXIT_DONE;

    renew_limit(command);
    if (!command->json) {
        describe(command, target);
    }
    if (!is_passed_over &&
        command_try(command, &rpc_edge_destroy, &request.base, &reply, &failure) == FLY_OK &&
        ((const Fly__V1__DestroyReply *)reply.message)->vm == NULL) {
        (void)failure_set(&failure, FLY_INTERNAL, "the edge reported success but returned no VM");
    }
    if (!is_passed_over && failure.status == FLY_OK) {
        result = put_destroyed(command, target, (const Fly__V1__DestroyReply *)reply.message);
        say_of_holder(d, (const Fly__V1__DestroyReply *)reply.message);
    } else {
        command->json = false; /* the error becomes an element of the array */
        if (is_passed_over) {
            code = refuse_passed_over(command, target, &failure);
        } else {
            command->words[0] = target->word != NULL ? target->word : target->id;
            command_say(command, "cannot confirm the end of %s:", target->id);
            code = command_fail_vm(command, &failure, true);
        }
        command->json = json;
        result = shape_error(&failure);
        (void)json_object_set_new(result, "id", json_string(target->id));
    }
    FLY_CHECK(json_array_append_new(results, result) == 0);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* A failure does not spare the other VMs. A script must repeat the command if any outcome is
 * unknown, so that exit code wins. */
static int destroy_several(struct destroy *d)
{
    struct command *command = &d->command;
    int code = EXIT_DONE;
    int last = EXIT_DONE;
    size_t done = 0;

    if (!d->yes && !confirm_several(d)) {
        return EXIT_ERROR;
    }
    json_t *results = json_array();
    for (; done < d->count && last != EXIT_NO_EDGE && !session_interrupted(); done++) {
        last = destroy_next(d, &d->targets[done], results);
        code = code == EXIT_DONE || last == EXIT_TRY_AGAIN ? last : code;
    }
    if (done < d->count) {
        command_say(command, "%zu VMs were not tried: run the command again", d->count - done);
    }
    if (d->search.is_partial) {
        command_say(command,
                    "incomplete result: some VMs%s%s could not be listed; run the command again",
                    d->search.absent[0] != '\0' ? " of " : "", d->search.absent);
        code = EXIT_TRY_AGAIN;
    }
    if (command->json) {
        command_put_json_lines(json_incref(results));
    }
    json_decref(results);
    return session_interrupted() ? EXIT_INTERRUPTED : code;
}

/* --- the command --- */

static void take(int key, const char *value, void *user)
{
    struct destroy *d = user;

    if (key == KEY_YES) {
        d->yes = true;
        return;
    }
    if (key == KEY_FORCE || key == KEY_BOOKED) {
        *(key == KEY_FORCE ? &d->force : &d->booked) = true;
        return;
    }
    if (key == KEY_REASON) {
        if (!cordon_reason_ok(value)) {
            command_usage("--reason: " CORDON_REASON_RULE);
        }
        d->reason = value;
        return;
    }
    const char *label = command_plain(value);
    if (d->label != NULL || strchr(label, ',') != NULL) {
        command_usage("--label: give one label");
    }
    if (label[0] == '\0' || !labels_ok(label)) {
        command_usage("--label: '%.64s' is not a label of letters, digits and ._=/:-", label);
    }
    d->label = label;
}

COMMAND_MAIN(command_destroy)
{
    static const struct argp_option options[] = {
        {"label", KEY_LABEL, "WORD", 0, "Destroy all of your own VMs that have this label", 0},
        {"booked", KEY_BOOKED, NULL, 0,
         "Cancel only bookings: all of yours that have the name or the label, whatever their times",
         0},
        {"reason", KEY_REASON, "TEXT", 0, "Tell the owner why, in one line", 0},
        {"force", KEY_FORCE, NULL, 0,
         "End a held reservation at once, although its command may still run", 0},
        CONFIRM_OPTION(KEY_YES),
        {0}};
    static struct destroy d = {.reason = ""};
    const struct command_spec spec = {
        .name = "flyrpc destroy",
        .args_doc = "VM...",
        .doc = "Permanently destroys VMs or releases reservations, given their names, ids or id "
               "prefixes.\v"
               "By default, only its owner or an admin may destroy a VM. A name means your own VM "
               "first, even one that has ended recently. It covers all your reservations of that "
               "name, or else your bookings. "
               "The name of an app is refused: use 'flyrpc apps destroy'. The cluster replaces a "
               "replica that you destroy by its id. "
               "Destroying a VM twice is not an error. Exit code 75 means that the response was "
               "lost: run the command again.",
        .words_max = WORDS_MAX,
        .options = options,
        .take = take,
        .user = &d,
    };

    command_begin(&d.command, &spec, argc, argv);
    if ((d.label != NULL) == (d.command.word_count > 0)) {
        command_usage(d.label != NULL ? "give either VMs or --label" : "VM is missing");
    }
    int code = d.label != NULL ? choose_by_label(&d) : choose_by_words(&d);
    if (code == EXIT_DONE) {
        code = d.command.word_count == 1 && d.count == 1 ? destroy_one(&d) : destroy_several(&d);
    }
    free(d.targets);
    return command_end(&d.command, code);
}
