#include "client/cli/vm_group.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/booking_list.h"
#include "client/cli/name_mark.h"
#include "client/cli/vm_end.h"
#include "client/cli/vm_search.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/model/destroy_policy.h"

/* A slice remembers an ended VM at least this long. */
enum { REMEMBERED_MS = 10 * 60 * 1000 };

size_t vm_group_count(const struct vm_group *group)
{
    return group->named.count > 0 ? group->named.count : 1;
}

const char *vm_group_id(const struct vm_group *group, size_t index)
{
    return group->named.count > 0 ? group->named.vms[index]->id : group->id;
}

void vm_group_fini(struct vm_group *group)
{
    name_group_fini(&group->named);
}

void vm_group_list(const struct command *command, const struct name_group *group)
{
    if (!command->json) {
        table_finish(booking_table(group->vms, group->count), stderr);
    }
}

static _Noreturn void end_with(struct command *command, struct vm_group *group,
                               struct failure *failure)
{
    const int code = command_fail(command, failure);

    failure_fini(failure);
    vm_group_fini(group);
    exit(command_end(command, code));
}

static struct token_claims claims_of(const struct command *command)
{
    struct token_claims claims;

    return token_claims_peek(command->settings.token, &claims)
               ? claims
               : (struct token_claims){.subject = ""};
}

/* --- what a script may have meant --- */

struct ended {
    const char *name;
    int64_t booked_ms; /* when the first of the bookings was made */
    bool found;
};

/* A booking that was cancelled or moved has never been a reservation. A maintenance's default name
 * is used again as soon as it is free. */
static void look_at_ended(void *user, const Fly__V1__Vm *vm)
{
    struct ended *e = user;
    const bool never_started = vm->ends_at_ms != 0 && vm->created_at_ms < vm->starts_at_ms;
    const bool gave_name = vm->maintenance && vm->destroyed_at_ms <= e->booked_ms;

    e->found = e->found || (strcasecmp(vm->name, e->name) == 0 && !never_started && !gave_name);
}

static int64_t first_made_ms(const struct name_group *bookings)
{
    int64_t first_ms = INT64_MAX;

    for (size_t i = 0; i < bookings->count; i++) {
        const int64_t created_ms = bookings->vms[i]->created_at_ms;
        first_ms = created_ms < first_ms ? created_ms : first_ms;
    }
    return first_ms;
}

bool vm_group_may_have_ended(struct command *command, const struct name_group *bookings)
{
    const char *name = bookings->vms[0]->name;
    const char *user = bookings->vms[0]->subject;
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct ended ended = {.name = name, .booked_ms = first_made_ms(bookings)};
    struct vm_search search = {.visit = look_at_ended, .user = &ended};

    request.name_prefix = (char *)(uintptr_t)name;
    request.subject = (char *)(uintptr_t)user;
    request.state = FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    (void)vm_search_run(command, &search, request, NULL);
    return ended.found || search.is_partial ||
           (session_wall_ms(&command->session) - ended.booked_ms > REMEMBERED_MS &&
            !vm_end_is_ruled_out(command, name, user, ended.booked_ms));
}

static bool may_destroy_others(struct command *command, const struct token_claims *claims)
{
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const bool may = (claims->scopes & TOKEN_SCOPE_ADMIN) != 0 ||
                     !command_try_once(command, &rpc_edge_quotas, &request.base, &reply) ||
                     strcmp(((const Fly__V1__QuotasReply *)reply.message)->destroy_policy,
                            DESTROY_POLICY_EVERYONE) == 0;

    rpc_reply_fini(&reply);
    return may;
}

/* Why a plain destroy leaves these bookings alone; NULL: it cancels them. */
static const char *find_doubt(struct command *command, struct vm_group_rivals rivals,
                              const struct name_group *bookings)
{
    const struct token_claims claims = claims_of(command);

    if (!name_group_has_one_time(bookings)) {
        return "has bookings with different times";
    }
    if (rivals.begins_id || (rivals.has_namesake && may_destroy_others(command, &claims))) {
        return "may mean another VM as well as a booking";
    }
    if (vm_group_may_have_ended(command, bookings)) {
        return "may mean a reservation that has already ended, as well as a booking";
    }
    if (name_mark_is_since(command, bookings->vms[0]->name, first_made_ms(bookings))) {
        return "may mean a reservation that you did not get, as well as a booking";
    }
    return name_marks_are_kept() ? NULL
                                 : "may mean a refused reservation, of which flyrpc has no record "
                                   "without a writable ~/.config, as well as a booking";
}

bool vm_group_take(struct command *command, const char *name, enum vm_group_use use,
                   struct vm_group_rivals rivals, struct vm_group *group)
{
    const struct token_claims claims = claims_of(command);
    const struct name_query query = {
        .name = name,
        .user = claims.subject,
        .due_by_ms = use == VM_GROUP_RELEASE ? session_wall_ms(&command->session) : 0,
        .timeout_ms = command->timeout_ms};
    struct failure failure = {0};

    command_limit(command);
    if (name_group_fetch(&group->named, &command->session, &query, &failure) != FLY_OK) {
        end_with(command, group, &failure);
    }
    const char *doubt = use == VM_GROUP_RELEASE && group->named.is_booked
                            ? find_doubt(command, rivals, &group->named)
                            : NULL;
    if (doubt == NULL) {
        return group->named.count > 0;
    }
    vm_group_list(command, &group->named);
    (void)failure_set(&failure, FLY_FAILED_PRECONDITION, "");
    (void)snprintf(failure.message, sizeof failure.message,
                   "the name %.63s %s, so nothing was destroyed", name, doubt);
    (void)snprintf(failure.hint, sizeof failure.hint,
                   "give ids, or cancel all of its bookings with 'flyrpc destroy %.63s --booked'",
                   name);
    end_with(command, group, &failure);
}

/* --- only bookings --- */

void vm_group_of_bookings(struct command *command, const char *word, struct vm_group *group)
{
    const struct token_claims claims = claims_of(command);
    const struct name_query query = {.name = word,
                                     .user = claims.subject,
                                     .only_booked = true,
                                     .with_missed = true,
                                     .timeout_ms = command->timeout_ms};
    struct failure failure = {0};

    command_limit(command);
    if (name_group_fetch_word(&group->named, &command->session, &query, &failure) != FLY_OK) {
        end_with(command, group, &failure);
    }
    /* As for any VM, a second destroy is no error. */
    if (!group->named.is_booked &&
        group->named.vms[0]->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        (void)failure_set(&failure, FLY_FAILED_PRECONDITION, "");
        (void)snprintf(failure.message, sizeof failure.message,
                       "the VM %.63s has started, so --booked leaves it", word);
        end_with(command, group, &failure);
    }
}
