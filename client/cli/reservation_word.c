#include "client/cli/reservation_word.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/cli/vm_end.h"
#include "client/lib/name_group.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/model/guests.h"

struct on_machine {
    struct machine_word *word;
    struct machine_word visits; /* as if the caller owned what it is a guest of */
};

static void add_own(struct machine_word *word, const Fly__V1__Vm *vm)
{
    size_t used = strlen(word->own_list);

    fly_text_append(word->own_list, sizeof word->own_list, &used, "%s%.16s (%.63s)",
                    word->own_count++ > 0 ? ", " : "", vm->id, vm->name);
    (void)snprintf(word->own, sizeof word->own, "%s", vm->id);
}

static void look_at_living(void *user, const Fly__V1__Vm *vm)
{
    struct on_machine *found = user;
    struct machine_word *word = found->word;

    if (!vm->reserved || strcasecmp(vm->machine, word->machine) != 0) {
        return;
    }
    if (strcmp(vm->subject, word->caller) == 0) {
        add_own(word, vm);
        return;
    }
    (void)holding_text(vm, word->other);
    if (word->takes_visits && guests_have(vm->guests, word->caller)) {
        add_own(&found->visits, vm);
    }
}

enum fly_status machine_word_look(struct command *command, struct machine_word *word,
                                  struct vm_search *listing, struct failure *failure)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct on_machine found = {word, *word};

    request.machine = (char *)(uintptr_t)word->machine;
    request.reserved = true;
    listing->visit = look_at_living;
    listing->user = &found;
    const enum fly_status status = vm_search_run(command, listing, request, failure);

    listing->user = NULL;
    if (word->own_count == 0 && found.visits.own_count > 0) {
        *word = found.visits;
    }
    return status;
}

bool machine_word_exists(struct command *command, const char *name)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name_prefix = (char *)(uintptr_t)name;
    const bool exists = command_try_once(command, &rpc_edge_machines, &request.base, &reply) &&
                        name_find_machine(name, &reply) != NULL;
    rpc_reply_fini(&reply);
    return exists;
}

struct named {
    const char *word;
    bool is_booking;
    char id[VMID_TEXT_SIZE];
};

static void look_at_named(void *user, const Fly__V1__Vm *vm)
{
    struct named *n = user;
    const bool is_booking = vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED;

    if (vm->reserved && is_booking == n->is_booking &&
        (strcasecmp(vm->name, n->word) == 0 ||
         (is_booking && strcasecmp(vm->machine, n->word) == 0))) {
        (void)snprintf(n->id, sizeof n->id, "%s", vm->id);
    }
}

static bool find_named(struct command *command, struct named n, Fly__V1__ListRequest request,
                       char id[static VMID_TEXT_SIZE])
{
    struct vm_search listing = {.visit = look_at_named, .user = &n};

    (void)vm_search_run(command, &listing, request, NULL);
    memcpy(id, n.id, VMID_TEXT_SIZE);
    return id[0] != '\0';
}

bool named_word_find(struct command *command, const char *word, const char *owner,
                     char id[static VMID_TEXT_SIZE])
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.name_prefix = (char *)(uintptr_t)word;
    request.subject = (char *)(uintptr_t)owner;
    request.reserved = true;
    return find_named(command, (struct named){.word = word}, request, id);
}

bool booked_word_find(struct command *command, const char *word, const char *owner,
                      char id[static VMID_TEXT_SIZE])
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.subject = (char *)(uintptr_t)owner;
    request.state = FLY__V1__VM_STATE__VM_STATE_BOOKED;
    return command->session.hello != NULL &&
           find_named(command, (struct named){.word = word, .is_booking = true}, request, id);
}

/* --- reservations that have ended --- */

struct ended {
    const char *word;
    const char *caller;
    bool is_machine; /* the word is the machine's name, and not the reservation's */
    bool is_own;     /* these three: of the best one so far */
    int64_t time_ms;
    char id[VMID_TEXT_SIZE];
};

static void look_at_ended(void *user, const Fly__V1__Vm *vm)
{
    struct ended *e = user;
    const bool is_own = strcmp(vm->subject, e->caller) == 0;
    const bool fits = e->is_machine ? is_own && strcasecmp(vm->machine, e->word) == 0
                                    : strcasecmp(vm->name, e->word) == 0;

    if (fits && vm->reserved &&
        (is_own != e->is_own ? is_own : vm->destroyed_at_ms >= e->time_ms)) {
        e->is_own = is_own;
        e->time_ms = vm->destroyed_at_ms;
        (void)snprintf(e->id, sizeof e->id, "%s", vm->id);
    }
}

/* Asks the slices, which need only the scope read, and then the history, which remembers longer. */
static bool find_ended(struct command *command, struct ended *e)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct vm_search listing = {.visit = look_at_ended, .user = e};
    struct vm_end end = {0};

    *(e->is_machine ? &request.machine : &request.name_prefix) = (char *)(uintptr_t)e->word;
    request.state = FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    request.reserved = true;
    (void)vm_search_run(command, &listing, request, NULL);
    if (!e->is_own &&
        (e->is_machine ? vm_end_on_machine : vm_end_of_name)(command, e->word, e->caller, &end) &&
        (e->id[0] == '\0' || strcmp(end.event->owner, e->caller) == 0)) {
        (void)snprintf(e->id, sizeof e->id, "%s", end.event->vm);
    }
    vm_end_fini(&end);
    return e->id[0] != '\0';
}

bool ended_word_find(struct command *command, const char *word, const char *caller,
                     char id[static VMID_TEXT_SIZE])
{
    struct ended e = {.word = word, .caller = caller};

    if (!find_ended(command, &e) && caller[0] != '\0' && machine_word_exists(command, word)) {
        e.is_machine = true;
        (void)find_ended(command, &e);
    }
    memcpy(id, e.id, VMID_TEXT_SIZE);
    return id[0] != '\0';
}
