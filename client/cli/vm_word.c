/*
 * vm_word - the VM that a word on the command line means: its id, a beginning of the id, or its
 * name. vm/NAME is a VM that is no copy of an app. A machine's name is the caller's reservation on
 * that machine.
 *
 * An edge knows ids alone. Names are looked for here, and first: a short name may begin another
 * VM's id. The exact name then wins, except for `destroy`, which refuses to guess. Whole ids, which
 * scripts have, cost no extra call.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/command.h"
#include "client/cli/reservation_word.h"
#include "client/cli/vm_end.h"
#include "client/cli/vm_search.h"
#include "client/cli/vm_word.h"
#include "client/lib/app_groups.h"
#include "client/lib/input/keytext.h"
#include "client/lib/input/nametext.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/guests.h"

enum { SHOWN_MAX = 8 };

enum meaning { MEANING_STRICT, MEANING_NAME_FIRST, MEANING_MAY_HAVE_ENDED };

struct search {
    const char *name;
    const char *id;                 /* or its beginning; "": the word is none */
    bool no_app;                    /* copies of apps do not fit */
    bool only_app;                  /* nothing else does */
    bool name_wins;                 /* over the beginning of an id */
    bool takes_ended;               /* a reservation that has ended, if nothing else fits */
    uint32_t count;                 /* of VMs that fit */
    bool names_known;               /* those whose name begins with the word were */
    char found[VMID_TEXT_SIZE];     /* id of the one that is called so */
    char (*copies)[VMID_TEXT_SIZE]; /* of an app, among those; the first one is well if any is */
    size_t copy_count;
    const char *caller;   /* "": unknown */
    bool only_own;        /* the names of other users' VMs do not fit */
    uint32_t own_count;   /* of the caller's VMs that have the name */
    bool own_maintenance; /* one of them is that, which may have a part that is late */
    uint32_t named_count; /* of all VMs that have it */
    uint32_t visit_count; /* of those of which the caller is a guest */
    char visit[VMID_TEXT_SIZE];
    char ended[VMID_TEXT_SIZE]; /* the caller's VM of that name that has ended last */
    int64_t ended_ms;
    char passed_over[VMID_TEXT_SIZE]; /* for that one: the only living VM of the name */
    struct machine_word on_machine;   /* of that name */
    struct vm_group_rivals rivals;    /* of the caller's bookings */
    struct vm_search listing;
    struct failure failure;
};

/* Whether a VM has the id. */
static bool is_there(struct command *command, char *id)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.id_prefix = id;
    request.limit = 1;
    bool there = command_try(command, &rpc_edge_list, &request.base, &reply, NULL) == FLY_OK &&
                 ((const Fly__V1__ListReply *)reply.message)->n_vms > 0;
    rpc_reply_fini(&reply);
    return there;
}

/* A name may look like an id too. The edge tells some of its slices: an id of one of these is one.
 */
static bool is_whole_id(struct command *command, char *id)
{
    struct failure ignored = {0};
    uint64_t number = 0;

    if (!vmid_parse(id, &number)) {
        return false;
    }
    (void)session_connect(&command->session, command->timeout_ms, &ignored);
    failure_fini(&ignored);
    const Fly__V1__HelloReply *hello = command->session.hello;
    bool known = hello == NULL;
    for (size_t i = 0; !known && i < hello->n_tags; i++) {
        known = hello->tags[i]->tag == vmid_tag(number);
    }
    return known || is_there(command, id);
}

static void add_copy(struct search *search, const Fly__V1__Vm *vm)
{
    if (app_groups_release(vm) != 0) {
        const size_t last = search->copy_count++;
        const bool well = vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED;
        search->copies = reallocarray(search->copies, last + 1, sizeof search->copies[0]);
        FLY_CHECK(search->copies != NULL);
        memcpy(search->copies[last], search->copies[well ? 0 : last], VMID_TEXT_SIZE);
        (void)snprintf(search->copies[well ? 0 : last], VMID_TEXT_SIZE, "%s", vm->id);
    }
}

static void look_at(void *user, const Fly__V1__Vm *vm)
{
    struct search *search = user;
    char *hint = search->failure.hint;
    const bool is_own = strcmp(vm->subject, search->caller) == 0;
    const bool exact = strcasecmp(vm->name, search->name) == 0 && (is_own || !search->only_own);
    bool begins = search->id[0] != '\0' && strncmp(vm->id, search->id, strlen(search->id)) == 0;
    bool again =
        search->names_known && strncasecmp(vm->name, search->name, strlen(search->name)) == 0;

    if (again || (!begins && !exact) ||
        (app_groups_release(vm) != 0 ? search->no_app : search->only_app)) {
        return;
    }
    if (search->name_wins && !exact && search->found[0] != '\0') {
        return;
    }
    if (search->name_wins && exact && search->found[0] == '\0') {
        search->count = 0; /* forgets the VMs that matched by id */
        hint[0] = '\0';
    }
    search->own_count += exact && is_own;
    search->own_maintenance |= exact && is_own && vm->maintenance;
    search->named_count += exact;
    if (exact && guests_have(vm->guests, search->caller)) {
        search->visit_count++;
        (void)snprintf(search->visit, sizeof search->visit, "%s", vm->id);
    }
    const size_t used = strlen(hint);
    if (!begins || (search->name_wins && exact)) {
        (void)snprintf(search->found, sizeof search->found, "%s", vm->id);
        add_copy(search, vm);
    }
    if (search->count < SHOWN_MAX) {
        (void)snprintf(hint + used, sizeof search->failure.hint - used, "%s%.16s (%.63s)",
                       search->count == 0 ? "use one of these ids: " : ", ", vm->id, vm->name);
    } else if (search->count == SHOWN_MAX) {
        (void)snprintf(hint + used, sizeof search->failure.hint - used, ", ...");
    }
    search->count++;
}

/* All VMs, or first those of the name, then those of the id. */
static enum fly_status look(struct command *command, struct search *search, struct failure *failure)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    search->listing = (struct vm_search){.visit = look_at, .user = search};
    request.name_prefix = (char *)(uintptr_t)search->name;
    enum fly_status status = vm_search_run(command, &search->listing, request, failure);
    if (status == FLY_OK && search->id[0] != '\0') {
        search->names_known = true;
        request.name_prefix = "";
        request.id_prefix = (char *)(uintptr_t)search->id;
        status = vm_search_run(command, &search->listing, request, failure);
    }
    return status;
}

static void look_at_ended(void *user, const Fly__V1__Vm *vm)
{
    struct search *search = user;

    if (strcasecmp(vm->name, search->name) == 0 && strcmp(vm->subject, search->caller) == 0 &&
        app_groups_release(vm) == 0 && vm->destroyed_at_ms >= search->ended_ms) {
        search->ended_ms = vm->destroyed_at_ms;
        (void)snprintf(search->ended, sizeof search->ended, "%s", vm->id);
    }
}

/* Finds the caller's VM of this name that has ended last. */
static enum fly_status look_for_ended(struct command *command, struct search *search,
                                      struct failure *failure)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.name_prefix = (char *)(uintptr_t)search->name;
    request.subject = (char *)(uintptr_t)search->caller;
    request.state = FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    search->listing.visit = look_at_ended;
    search->listing.user = search;
    return vm_search_run(command, &search->listing, request, failure);
}

/* The caller's reservations on the machine of this name take the place of other users' VMs of this
 * name. `by_id` VMs have an id that begins so. */
static void take_machine(struct search *search, uint32_t by_id)
{
    const struct machine_word *word = &search->on_machine;

    search->count = word->own_count + (search->name_wins ? 0 : by_id);
    search->own_count = word->own_count;
    memcpy(search->found, word->own, sizeof search->found);
    (void)snprintf(search->failure.hint, sizeof search->failure.hint,
                   "use one of these ids: %.400s", word->own_list);
}

/* Like look, but the names of other users' VMs count only if the caller has no VM of that name.
 * For `destroy`, a VM that has ended is enough, or a late clean-up would hit a colleague's VM. */
static enum fly_status look_for_own_first(struct command *command, struct search *search,
                                          struct failure *failure)
{
    struct search own = *search;
    enum fly_status status = look(command, search, failure);

    own.rivals = search->rivals =
        (struct vm_group_rivals){.has_namesake = search->named_count > search->own_count,
                                 .begins_id = search->count > search->named_count};
    if (status == FLY_OK && search->own_count == 0 && search->copy_count == 0 &&
        !search->only_app && !search->listing.is_partial) {
        search->on_machine = (struct machine_word){
            .machine = search->name, .caller = search->caller, .takes_visits = search->name_wins};
        status = machine_word_look(command, &search->on_machine, &search->listing, failure);
        if (search->on_machine.own_count > 0) {
            take_machine(search, search->count - search->named_count);
            return status;
        }
        if (search->name_wins && search->visit_count == 1) {
            search->count = 1;
            memcpy(search->found, search->visit, sizeof search->found);
            return status;
        }
    }
    if (status == FLY_OK && !search->name_wins && search->own_count == 0 &&
        search->caller[0] != '\0' && !search->listing.is_partial) {
        status = look_for_ended(command, search, failure);
    }
    /* Scripts rely on the error of `destroy NAME` if no VM or several VMs have that name. */
    const bool has_ended =
        search->ended[0] != '\0' && (search->count == 1 || command->word_count > 1);
    const bool is_shared = search->own_count > 0 && search->count > search->own_count &&
                           !(command->takes_copies && search->copy_count > 0);
    if (status != FLY_OK || !(has_ended || is_shared)) {
        return status;
    }
    if (has_ended && search->count == 1) {
        memcpy(own.passed_over, search->found, sizeof own.passed_over);
    }
    own.only_own = true;
    if (has_ended) {
        own.count = 1;
        memcpy(own.found, search->ended, sizeof own.found);
        (void)snprintf(own.failure.hint, sizeof own.failure.hint,
                       "use one of these ids: %s (%.63s)", own.found, own.name);
    }
    free(search->copies);
    *search = own;
    return look(command, search, failure);
}

/* Adds the cause of that VM's end to the hint, if the history has it. */
static void append_cause(struct command *command, const char *id, char hint[static RPC_TEXT_SIZE])
{
    char words[RPC_TEXT_SIZE];
    struct vm_end end;
    size_t used = strlen(hint);

    if (vm_end_of_id(command, id, &end) && vm_end_words(end.event, words)[0] != '\0') {
        fly_text_append(hint, RPC_TEXT_SIZE, &used, " (%s)", words);
    }
    vm_end_fini(&end);
}

static void explain_not_found(struct command *command, struct search *search)
{
    struct failure *failure = &search->failure;
    const char *other = search->on_machine.other;
    const bool has_ended = search->ended[0] != '\0';
    const bool is_machine = !has_ended && !search->only_app &&
                            (other[0] != '\0' || machine_word_exists(command, search->name));
    char booking[VMID_TEXT_SIZE];

    (void)snprintf(failure->message, sizeof failure->message, "no VM has the name '%.63s'",
                   search->name);
    (void)snprintf(failure->hint, sizeof failure->hint,
                   "run 'flyrpc list' to see the VMs, or add --booked for the bookings");
    if (is_machine) {
        (void)snprintf(failure->message, sizeof failure->message,
                       "you have no reservation on the machine %.63s", search->name);
    } else {
        command_explain_no_app(command, failure);
    }
    if (!search->only_app && search->caller[0] != '\0' &&
        booked_word_find(command, search->name, search->caller, booking)) {
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "your booking has not started; until then, name it by its id, %s", booking);
    } else if (has_ended) {
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "your VM of that name, %s, has already ended", search->ended);
        append_cause(command, search->ended, failure->hint);
    } else if (other[0] != '\0') {
        (void)snprintf(failure->hint, sizeof failure->hint, "it has %s", other);
    } else if (!search->takes_ended && !search->only_app &&
               ended_word_find(command, search->name, search->caller, search->ended)) {
        (void)snprintf(failure->hint, sizeof failure->hint, "the reservation %s has already ended",
                       search->ended);
        append_cause(command, search->ended, failure->hint);
    } else if (is_machine) {
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "'flyrpc machines --name %.63s' shows the machine", search->name);
    }
}

/* A word such as "train" may also begin an id, but the edge could only say that none has it. */
static bool is_known_name(struct command *command, const struct search *search)
{
    char id[VMID_TEXT_SIZE];

    return !search->only_app &&
           (search->on_machine.other[0] != '\0' ||
            (search->caller[0] != '\0' &&
             booked_word_find(command, search->name, search->caller, id)) ||
            (!search->takes_ended && ended_word_find(command, search->name, search->caller, id)));
}

/* Says why the word means no VM, and ends. */
static _Noreturn void refuse(struct command *command, struct search *search)
{
    struct failure *failure = &search->failure;

    failure->connected = true;
    failure->reason = FLY__V1__REASON__REASON_NOT_FOUND;
    if (search->count > 1) {
        failure->status = FLY_INVALID_ARGUMENT;
        (void)snprintf(failure->message, sizeof failure->message, "'%.63s' matches %u VMs%s",
                       search->name, search->count,
                       search->copy_count == search->count ? ", which are replicas of an app" : "");
    } else if (search->listing.is_partial) {
        failure->status = FLY_UNAVAILABLE;
        failure->reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
        failure->retryable = true;
        (void)snprintf(failure->message, sizeof failure->message,
                       "cannot resolve the name '%.63s': some VMs%s%s could not be listed",
                       search->name, search->listing.absent[0] != '\0' ? " of " : "",
                       search->listing.absent);
        (void)snprintf(failure->hint, sizeof failure->hint, "use the VM's id from 'flyrpc list'");
    } else {
        failure->status = FLY_NOT_FOUND;
        explain_not_found(command, search);
    }
    exit(command_end(command, command_fail(command, failure)));
}

/* What was given with --timeout is for all; an edge that let us wait for nothing has had its time.
 */
static void take_time(struct command *command, int64_t begun_ms)
{
    int64_t left_ms = command->timeout_ms - (fly_clock_boot_ms() - begun_ms);

    if (command->timeout_given_ms != 0 || command->session.channel == NULL) {
        command->timeout_ms = left_ms > 1 ? left_ms : 1;
    }
    if (command->timeout_given_ms != 0) {
        command->timeout_given_ms = command->timeout_ms;
    }
    session_limit(&command->session, 0, 0); /* who follows a log has no limit */
}

bool command_word_is_id(struct command *command, int index)
{
    const int64_t begun_ms = fly_clock_boot_ms();
    char id[VMID_TEXT_SIZE];

    if (command->names_app || !keytext_vm(command->words[index], id) || !is_whole_id(command, id)) {
        return false;
    }
    take_time(command, begun_ms);
    return true;
}

bool command_word_may_be_vm(struct command *command, int index)
{
    char id[VMID_TEXT_SIZE] = "";
    struct search search = {.name = command->words[index], .id = id, .caller = ""};
    struct failure failure = {0};

    (void)keytext_vm(search.name, id);
    (void)look(command, &search, &failure);
    failure_fini(&failure);
    free(search.copies);
    return search.count > 0 || search.listing.is_partial;
}

bool command_word_is_reservation(struct command *command, const char *word)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct search search = {.name = word, .id = "", .caller = "", .no_app = true};
    struct vm_search listing = {.visit = look_at, .user = &search};

    request.name_prefix = (char *)(uintptr_t)word;
    request.reserved = true;
    (void)vm_search_run(command, &listing, request, NULL);
    search.on_machine = (struct machine_word){.machine = word, .caller = ""};
    (void)machine_word_look(command, &search.on_machine, &listing, NULL);
    return search.count > 0 || search.on_machine.other[0] != '\0';
}

/* Who cannot list VMs knows no names. Of others the beginning of an id may be a name that was not
 * seen. */
static bool is_sure_id(const struct command *command, const char *id)
{
    return strlen(id) == VMID_DIGITS || (id[0] != '\0' && command->nameless);
}

static size_t count_started(const struct name_group *group)
{
    size_t count = 0;

    for (size_t i = 0; i < group->count; i++) {
        count += group->vms[i]->state != FLY__V1__VM_STATE__VM_STATE_BOOKED;
    }
    return count;
}

/* Whether the name covers the caller's bookings, or several VMs that are all reservations. */
static bool take_group(struct command *command, const struct search *search, enum vm_group_use use,
                       struct vm_group *group)
{
    const bool is_several = (search->own_count > 1 || search->own_maintenance) &&
                            search->count == search->own_count && search->on_machine.own_count == 0;

    if ((!is_several && search->own_count > 0) || search->copy_count > 0 || search->only_app ||
        search->listing.is_partial || search->caller[0] == '\0' ||
        !vm_group_take(command, search->name, use, search->rivals, group)) {
        return false;
    }
    if (is_several && count_started(&group->named) != search->own_count) {
        name_group_fini(&group->named);
        return false;
    }
    command->found_vm = true;
    return true;
}

/* Puts the one VM that the search has found into `out`, which is its `id`, or ends the process. */
static void take_one(struct command *command, struct search *search, bool is_listed,
                     char out[static VMID_TEXT_SIZE])
{
    const bool sure = is_sure_id(command, out);

    if (command->takes_copies && search->copy_count > 0) { /* an app's name comes first */
        search->count = (uint32_t)search->copy_count;
        (void)memcpy(search->found, search->copies[0], sizeof search->found);
    }
    if (command->takes_copies && search->copy_count > 1) {
        command->copies = search->copies;
        command->copy_count = search->copy_count;
        memcpy(out, search->copies[0], VMID_TEXT_SIZE);
        return;
    }
    free(search->copies);
    if (search->takes_ended && search->count == 0 && is_listed && !search->only_app &&
        !search->listing.is_partial) {
        search->count = ended_word_find(command, search->name, search->caller, search->found);
    }
    const bool may_be_name = search->found[0] != '\0' || !sure;
    if (search->count > 1 || (search->listing.is_partial && may_be_name) ||
        (search->count == 0 && (out[0] == '\0' || (!sure && is_known_name(command, search))))) {
        refuse(command, search);
    }
    if (search->found[0] != '\0') {
        command->found_vm = true;
        (void)memcpy(out, search->found, sizeof search->found);
    }
    /* else the beginning of an id: the edge counts those of destroyed VMs too */
}

/* `group` is NULL for a command that takes only one VM. */
static const char *resolve(struct command *command, int index, enum meaning meaning,
                           char out[static VMID_TEXT_SIZE], enum vm_group_use use,
                           struct vm_group *group)
{
    const int64_t begun_ms = fly_clock_boot_ms();
    const bool no_app = strncmp(command->words[index], "vm/", 3) == 0;
    const char *word = command->words[index] + (no_app ? 3 : 0);
    struct token_claims claims;
    struct search search = {
        .id = out,
        .no_app = no_app,
        .only_app = command->names_app,
        .name_wins = meaning != MEANING_STRICT,
        .takes_ended = meaning == MEANING_MAY_HAVE_ENDED,
        .caller = token_claims_peek(command->settings.token, &claims) ? claims.subject : ""};
    struct failure failure = {0};
    struct fly_error error = {0};
    struct keytext text;
    char name[FLY_NAME_SIZE];

    if (command->names_app || !keytext_vm(word, out)) {
        out[0] = '\0';
    }
    const bool named = nametext_read(word, name, &error) == FLY_OK;
    if (!named && (keytext_read(word, &text, &error) != FLY_OK || strlen(text.text) > 63)) {
        command_usage("'%.40s' is not a valid VM id, id prefix or name", word);
    }
    search.name = named ? name : text.text;
    if (is_whole_id(command, out)) {
        command->found_vm = true;
        take_time(command, begun_ms);
        return out;
    }
    enum fly_status status = look_for_own_first(command, &search, &failure);
    command->nameless = status == FLY_PERMISSION_DENIED;
    if (status != FLY_OK && !is_sure_id(command, out)) {
        exit(command_end(command, command_fail(command, &failure)));
    }
    failure_fini(&failure);
    if (group == NULL || status != FLY_OK || !named || !take_group(command, &search, use, group)) {
        take_one(command, &search, status == FLY_OK, out);
    }
    if (group != NULL && group->named.count == 0) {
        memcpy(group->passed_over, search.passed_over, VMID_TEXT_SIZE);
    }
    take_time(command, begun_ms);
    return out;
}

const char *command_vm_word_or_ended(struct command *command, int index,
                                     char out[static VMID_TEXT_SIZE])
{
    return resolve(command, index, MEANING_MAY_HAVE_ENDED, out, VM_GROUP_SHOW, NULL);
}

const char *command_vm_word(struct command *command, int index, char out[static VMID_TEXT_SIZE])
{
    return resolve(command, index, MEANING_NAME_FIRST, out, VM_GROUP_SHOW, NULL);
}

void command_vm_group(struct command *command, int index, enum vm_group_use use,
                      struct vm_group *out)
{
    (void)resolve(command, index, use == VM_GROUP_SHOW ? MEANING_MAY_HAVE_ENDED : MEANING_STRICT,
                  out->id, use, out);
}
