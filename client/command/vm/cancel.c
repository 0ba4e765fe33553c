/*
 * flyrpc cancel - settles a launch whose outcome is not known: either its VM, or never one.
 *
 * "Nothing was launched" must not be said of what is no key while a VM runs: so a VM's id, a name
 * and a key cut short are refused (launching_settle does the last).
 */
#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/reservation_word.h"
#include "client/lib/launching.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_line.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/line.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { KEY_OWNER = 0x400 };
enum { PREFIX_MIN = 3 }; /* of an id; shorter ones are also people's keys */

static void put_json(const struct fly_key *key, const Fly__V1__CancelReply *message)
{
    char text[FLY_KEY_TEXT_SIZE];
    json_t *others = json_array();

    for (size_t i = 0; i < message->n_others; i++) {
        FLY_CHECK(json_array_append_new(others, shape_vm(message->others[i])) == 0);
    }
    key_format(key, text);
    command_put_json(json_pack(
        "{s:o,s:s,s:b,s:o}", "others", others, "key", text, "launched", message->launched, "vm",
        message->launched && message->vm != NULL ? shape_vm(message->vm) : json_null()));
}

static void put_text(struct command *command, const Fly__V1__CancelReply *message)
{
    if (message->launched && message->vm != NULL) {
        command_say(command, message->n_others == 0 ? "the launch already created this VM:"
                                                    : "the launch already created these VMs:");
        command_put_vm(command, message->vm);
        for (size_t i = 0; i < message->n_others; i++) {
            (void)putchar('\n');
            command_put_vm(command, message->others[i]);
        }
    } else {
        (void)printf("cancelled  nothing was launched with this key, and nothing will be\n");
    }
}

/* The slice that the id names is one of which the edge told. */
static bool slice_is_here(const struct session *session, uint64_t id)
{
    for (size_t i = 0; session->hello != NULL && i < session->hello->n_tags; i++) {
        if (session->hello->tags[i]->tag == vmid_tag(id)) {
            return true;
        }
    }
    return false;
}

/* Whether the text is, or begins, the id of a VM: a key may look like one, so an edge is asked. */
static bool is_vm(struct command *command, const char *text, char vm[static VMID_TEXT_SIZE])
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    uint64_t id = 0;

    if (!keytext_vm(text, vm) || strlen(vm) < PREFIX_MIN) {
        return false;
    }
    request.vm = vm;
    enum fly_status status =
        command_try(command, &rpc_edge_status, &request.base, &reply, &failure);
    if (status == FLY_OK && ((const Fly__V1__StatusReply *)reply.message)->vm != NULL) {
        (void)fly_copy_string(vm, VMID_TEXT_SIZE,
                              ((const Fly__V1__StatusReply *)reply.message)->vm->id);
    }
    bool silent = failure.reason == FLY__V1__REASON__REASON_OWNER_UNREACHABLE ||
                  status == FLY_DEADLINE_EXCEEDED; /* its last try was cut short */
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    /* a whole id names its slice: the owner may be away, and a token for launches need not be one
     * for reading */
    return status == FLY_OK || (status != FLY_NOT_FOUND && vmid_parse(vm, &id) &&
                                (silent || slice_is_here(&command->session, id)));
}

static int refuse_vm(struct command *command, const char *vm)
{
    struct failure failure = {.status = FLY_INVALID_ARGUMENT, .connected = true};

    (void)snprintf(failure.message, sizeof failure.message,
                   "expected a key but got a VM id; to destroy the VM, run: flyrpc destroy %s", vm);
    return command_fail(command, &failure);
}

/* A detached waiter would learn of its cancelled key by itself, but only some seconds later.
 * Returns the one with this key, which `reply` owns, or NULL. */
static const Fly__V1__DetachedWaiter *
wake_waiter(struct command *command, const struct keytext *text, struct rpc_reply *reply)
{
    Fly__V1__WithdrawRequest request = FLY__V1__WITHDRAW_REQUEST__INIT;

    request.key = (char *)(uintptr_t)text->text;
    if (command->session.hello == NULL ||
        command_try(command, &rpc_line_withdraw, &request.base, reply, NULL) != FLY_OK) {
        return NULL;
    }
    const Fly__V1__ListDetachedReply *found = (const void *)reply->message;

    return found->n_waiters > 0 ? found->waiters[0] : NULL;
}

/* After a lost race, the user's key has only the destroyed VMs of that launch. */
static Fly__V1__CancelReply outcome_of(const Fly__V1__DetachedWaiter *waiter)
{
    Fly__V1__CancelReply outcome = FLY__V1__CANCEL_REPLY__INIT;

    if (waiter->n_vms > 0) {
        outcome.launched = true;
        outcome.vm = waiter->vms[0];
        outcome.others = waiter->vms + 1;
        outcome.n_others = waiter->n_vms - 1;
    }
    return outcome;
}

/* The key of a request of the caller that waits with this name. */
static bool find_waiter(struct command *command, const char *name,
                        char key[static FLY_KEY_TEXT_MAX + 1])
{
    const Fly__V1__ListDetachedRequest request = FLY__V1__LIST_DETACHED_REQUEST__INIT;
    struct rpc_reply reply = {0};

    key[0] = '\0';
    if (command->session.hello != NULL &&
        command_try(command, &rpc_line_list_detached, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ListDetachedReply *list = (const void *)reply.message;
        for (size_t i = 0; i < list->n_waiters; i++) {
            const Fly__V1__DetachedWaiter *w = list->waiters[i];
            if (detached_is_complete(w) &&
                w->state == FLY__V1__DETACHED_STATE__DETACHED_STATE_WAITING &&
                strcmp(w->demand->launch->name, name) == 0) {
                (void)snprintf(key, FLY_KEY_TEXT_MAX + 1, "%s", w->demand->detached->key);
            }
        }
    }
    rpc_reply_fini(&reply);
    return key[0] != '\0';
}

/* Whether the word names something that stays. Another user's name must not spoil a script's key,
 * so it counts only for an admin. */
static bool is_name(struct command *command, const char *word, char why[static RPC_TEXT_SIZE])
{
    struct token_claims claims;
    struct fly_key printed; /* as by an interrupted launch, whose peer may still be silent */
    char key[FLY_KEY_TEXT_MAX + 1];
    char vm[VMID_TEXT_SIZE];

    if (fly_hex_decode(word, strlen(word), printed.bytes, sizeof printed.bytes) ||
        strlen(word) >= FLY_NAME_SIZE || !token_claims_peek(command->settings.token, &claims)) {
        return false;
    }
    const char *owner = (claims.scopes & TOKEN_SCOPE_ADMIN) != 0 ? "" : claims.subject;

    why[0] = '\0';
    if (machine_word_exists(command, word)) {
        (void)snprintf(why, RPC_TEXT_SIZE,
                       "expected a key but got a machine's name; to end a reservation, run: flyrpc "
                       "destroy %.63s, and for the key of a waiter: flyrpc list --waiting",
                       word);
    } else if (named_word_find(command, word, owner, vm) ||
               booked_word_find(command, word, owner, vm)) {
        (void)snprintf(why, RPC_TEXT_SIZE,
                       "expected a key but got a reservation's name; to end the reservation, run: "
                       "flyrpc destroy %s",
                       vm);
    } else if (find_waiter(command, word, key)) {
        (void)snprintf(why, RPC_TEXT_SIZE,
                       "expected a key but got a waiter's name; its key is %.256s", key);
    }
    return why[0] != '\0';
}

static int cancel_for(struct command *command, const struct keytext *text, const char *owner)
{
    Fly__V1__WithdrawRequest request = FLY__V1__WITHDRAW_REQUEST__INIT;
    struct failure failure = {.connected = true};
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.key = (char *)(uintptr_t)text->text;
    request.owner = (char *)(uintptr_t)owner;
    if (command_call(command, &rpc_line_withdraw, &request.base, true, &reply, &code) == FLY_OK) {
        const Fly__V1__ListDetachedReply *found = (const void *)reply.message;
        if (found->n_waiters == 0 || !detached_is_complete(found->waiters[0])) {
            failure.status = found->n_unreachable > 0 ? FLY_UNAVAILABLE : FLY_NOT_FOUND;
            (void)snprintf(failure.message, sizeof failure.message,
                           "%.63s has no detached waiter with this key%s", owner,
                           found->n_unreachable > 0 ? " at the edges that answer" : "");
            code = command_fail(command, &failure);
        } else if (command->json) {
            command_put_json(shape_detached(found->waiters[0], shape_vm));
        } else {
            detached_outcome(found->waiters[0], failure.message);
            command_say(command, "%s", failure.message);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

static int cancel(struct command *command, const struct keytext *text)
{
    Fly__V1__CancelRequest request = FLY__V1__CANCEL_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct rpc_reply withdrawal = {0};
    struct failure failure = {0};
    struct fly_key key;
    char vm[VMID_TEXT_SIZE];
    int code = EXIT_DONE;

    if (launching_settle(&command->session, text, command->timeout_ms, &key, &failure) != FLY_OK) {
        code = command_fail(command, &failure);
        failure_fini(&failure);
        return code;
    }
    request.key = (ProtobufCBinaryData){sizeof key.bytes, key.bytes};
    if (command_call(command, &rpc_edge_cancel, &request.base, true, &reply, &code) == FLY_OK) {
        const Fly__V1__CancelReply *message = (const Fly__V1__CancelReply *)reply.message;
        bool launched = message->launched && message->vm != NULL;
        if (!launched && is_vm(command, text->text, vm)) {
            rpc_reply_fini(&reply);
            return refuse_vm(command, vm);
        }
        const Fly__V1__DetachedWaiter *waiter = wake_waiter(command, text, &withdrawal);
        Fly__V1__CancelReply outcome;
        if (waiter != NULL && waiter->lost_races > 0 &&
            waiter->state != FLY__V1__DETACHED_STATE__DETACHED_STATE_WAITING) {
            outcome = outcome_of(waiter);
            message = &outcome;
            launched = outcome.launched;
        }
        if (waiter == NULL && !launched && is_name(command, text->text, failure.message)) {
            rpc_reply_fini(&withdrawal);
            rpc_reply_fini(&reply);
            failure.status = FLY_INVALID_ARGUMENT;
            failure.connected = true;
            return command_fail(command, &failure);
        }
        if (launched) {
            command_did(command, "the launch already created VM %s", message->vm->id);
        } else {
            command_did(command, "nothing was launched with this key, and nothing will be");
        }
        if (command->json) {
            put_json(&key, message);
        } else {
            put_text(command, message);
        }
    }
    rpc_reply_fini(&withdrawal);
    rpc_reply_fini(&reply);
    return code;
}

static void take_owner(int key, const char *value, void *user)
{
    (void)key;
    if (value[0] == '\0') {
        command_usage("--owner: name a user");
    }
    *(const char **)user = value;
}

COMMAND_MAIN(command_cancel)
{
    static const struct argp_option options[] = {
        {"owner", KEY_OWNER, "USER", 0, "For admins: cancel this user's detached waiter", 0}, {0}};
    const char *owner = NULL;
    const struct command_spec spec = {
        .name = "flyrpc cancel",
        .args_doc = "KEY",
        .doc = "Cancels the launch or the detached waiter with this idempotency key.\v"
               "If the launch already created a VM, shows the VM and leaves it unchanged. "
               "Otherwise the key can never create a VM.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take_owner,
        .user = (void *)&owner,
    };
    struct fly_error error = {0};
    struct keytext text;
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (keytext_read(command.words[0], &text, &error) != FLY_OK) {
        command_usage("'%.40s' is not a key: %s", command.words[0], error.text);
    }
    return command_end(&command, owner != NULL ? cancel_for(&command, &text, owner)
                                               : cancel(&command, &text));
}
