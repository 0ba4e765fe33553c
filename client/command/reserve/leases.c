#include "client/command/reserve/leases.h"

#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/reread_token.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    CALL_MAX_MS = 10000, /* a long --timeout must not spend the lease on one silent edge */
    RETRY_MS = 250,      /* up to twice that, by chance */
    BATCH_SIZE = 128,
    FOLLOW_MS = 2000,
    FOLLOW_EACH_MS = 20, /* spares the edge a large group's questions */
};

struct call {
    struct lease *lease;
    sem_t *answered;
    struct rpc_reply reply;
};

void leases_init_followed(struct leases *leases, struct command *command, size_t count)
{
    *leases = (struct leases){.command = command, .count = count};
    leases->all = calloc(leases->count, sizeof *leases->all);
    FLY_CHECK(leases->all != NULL);
    session_limit(&command->session, 0, 0);
}

void leases_init(struct leases *leases, struct command *command,
                 const struct launching_result *result, uint32_t lease_s)
{
    leases_init_followed(leases, command, result->many != NULL ? result->many->n_vms : 1);
    leases->lease_s = lease_s;
    for (size_t i = 0; i < leases->count; i++) {
        leases->all[i].vm = launching_vm(result, i);
    }
}

int64_t leases_follow_ms(const struct leases *leases)
{
    const int64_t each_ms = (int64_t)leases->count * FOLLOW_EACH_MS;

    return each_ms > FOLLOW_MS ? each_ms : FOLLOW_MS;
}

void leases_fini(struct leases *leases)
{
    failure_fini(&leases->failure);
    for (size_t i = 0; i < leases->count; i++) {
        rpc_reply_fini(&leases->all[i].reply);
    }
    free(leases->all);
}

void leases_begin_release(struct leases *leases, uint32_t keep_s)
{
    leases->keep_s = keep_s;
    leases->releases = true;
    for (size_t i = 0; i < leases->count; i++) {
        leases->all[i].due_ms = leases->all[i].has_ended ? INT64_MAX : 0;
    }
}

union request {
    ProtobufCMessage base;
    Fly__V1__LeaseRequest lease;
    Fly__V1__StatusRequest status;
};

static const struct rpc_method *method_of(const struct leases *leases)
{
    return leases->lease_s != 0 ? &rpc_edge_lease : &rpc_edge_status;
}

static union request request_of(const struct leases *leases, const struct lease *lease)
{
    Fly__V1__LeaseRequest request = FLY__V1__LEASE_REQUEST__INIT;
    Fly__V1__StatusRequest status = FLY__V1__STATUS_REQUEST__INIT;

    status.vm = request.vm = (char *)(uintptr_t)lease->vm->id;
    request.release = leases->releases && leases->keep_s == 0;
    request.time_is_up = request.release && leases->time_is_up;
    request.keep_s = leases->keep_s;
    request.lease_s = leases->releases ? 0 : leases->lease_s;
    return leases->lease_s != 0 ? (union request){.lease = request}
                                : (union request){.status = status};
}

static void note_revoker(struct leases *leases, const Fly__V1__Vm *vm)
{
    (void)fly_copy_string(leases->revoked_by, sizeof leases->revoked_by, vm->revoked_by);
    (void)fly_copy_string(leases->end_reason, sizeof leases->end_reason, vm->end_reason);
}

static void follow_end(struct leases *leases, struct lease *lease)
{
    const Fly__V1__Vm *vm = lease->vm;
    const int64_t now_ms = fly_clock_boot_ms();
    const int64_t left_ms = vm->ends_at_ms - session_wall_ms(&leases->command->session);

    lease->grant = vm->ends_at_ms != 0
                       ? hold_grant_of_end(now_ms, left_ms, vm->ends_at_ms - vm->created_at_ms)
                       : hold_grant_of_end(now_ms, INT64_MAX, 0);
    lease->due_ms = now_ms + leases_follow_ms(leases);
}

static void take_answer(struct leases *leases, struct lease *lease, struct rpc_reply *reply,
                        int64_t sent_ms)
{
    const Fly__V1__LeaseReply *answer = (const Fly__V1__LeaseReply *)reply->message;
    const Fly__V1__Vm *vm =
        leases->lease_s != 0 ? answer->vm : ((const Fly__V1__StatusReply *)reply->message)->vm;
    const int64_t lease_ms = leases->lease_s * 1000LL;

    if (vm == NULL) {
        (void)failure_set(&leases->failure, FLY_INTERNAL,
                          "the edge reported success but returned no VM");
        return;
    }
    rpc_reply_fini(&lease->reply);
    rpc_reply_move(&lease->reply, reply);
    lease->vm = vm;
    lease->due_ms = INT64_MAX;
    lease->has_ended = vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    if (leases->releases) {
        return;
    }
    if (lease->has_ended) {
        leases->cause = HOLD_ENDED;
        note_revoker(leases, vm);
    } else if (leases->lease_s == 0) {
        follow_end(leases, lease);
    } else if (answer->left_ms > 0) {
        const int64_t total_ms = vm->limit_at_ms != 0 ? vm->limit_at_ms - vm->created_at_ms : 0;
        const int64_t left_ms =
            answer->left_ms < (uint64_t)lease_ms ? (int64_t)answer->left_ms : lease_ms;
        lease->grant = hold_grant_of(sent_ms, left_ms, lease_ms, total_ms);
        lease->due_ms = sent_ms + hold_interval_ms(&lease->grant);
    } else if (leases->cause == HOLD_RUNNING) {
        leases->cause = vm->revoked_by[0] != '\0' ? HOLD_DESTROYED : HOLD_TIME_UP;
        note_revoker(leases, vm);
    }
}

/* The cluster has forgotten the VM or given up its slice, so the machine may have its next holder.
 */
static void take_failure(struct leases *leases, struct lease *lease)
{
    if (leases->failure.status == FLY_NOT_FOUND &&
        leases->failure.reason == FLY__V1__REASON__REASON_NOT_FOUND) {
        failure_fini(&leases->failure);
        leases->failure = (struct failure){.status = FLY_OK};
        lease->due_ms = INT64_MAX;
        lease->has_ended = true;
        leases->cause = leases->releases ? leases->cause : HOLD_ENDED;
    }
}

static void on_answer(void *user, struct rpc_reply *reply)
{
    struct call *call = user;

    rpc_reply_move(&call->reply, reply);
    (void)sem_post(call->answered);
}

/* Calls for the due leases from `first` on, all at once, so that a --count costs few round trips.
 * Returns the index at which to go on. */
static size_t call_batch(struct leases *leases, size_t first, int64_t pass_ms, int64_t timeout_ms)
{
    struct session *session = &leases->command->session;
    struct call calls[BATCH_SIZE];
    size_t count = 0;
    size_t next = first;
    sem_t answered;

    FLY_CHECK(sem_init(&answered, 0, 0) == 0);
    for (; next < leases->count && count < BATCH_SIZE; next++) {
        if (leases->all[next].due_ms <= pass_ms) {
            const union request request = request_of(leases, &leases->all[next]);
            const struct rpc_call_options options = session_options(session, timeout_ms);
            calls[count] = (struct call){.lease = &leases->all[next], .answered = &answered};
            count += rpc_channel_start(session->channel, method_of(leases), &request.base, &options,
                                       on_answer, &calls[count], NULL) == FLY_OK;
        }
    }
    for (size_t waiting = count; waiting > 0;) {
        waiting -= sem_wait(&answered) == 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (calls[i].reply.status == FLY_OK) {
            take_answer(leases, calls[i].lease, &calls[i].reply, pass_ms);
        } else if (leases->failure.status == FLY_OK) {
            failure_from_reply(&leases->failure, &calls[i].reply);
            take_failure(leases, calls[i].lease);
        }
        rpc_reply_fini(&calls[i].reply);
    }
    (void)sem_destroy(&answered);
    return next;
}

void leases_pass(struct leases *leases)
{
    struct command *command = leases->command;
    const int64_t timeout_ms =
        command->timeout_ms < CALL_MAX_MS ? command->timeout_ms : CALL_MAX_MS;
    const int64_t pass_ms = fly_clock_boot_ms(); /* no call of this pass is sent earlier */
    struct rpc_reply reply = {0};
    size_t next = 0;

    while (next < leases->count && leases->all[next].due_ms > pass_ms) {
        next++;
    }
    if (next == leases->count) {
        return;
    }
    /* The first call goes through the session, which connects, and leaves a bad edge. */
    const union request request = request_of(leases, &leases->all[next]);
    failure_fini(&leases->failure);
    if (session_call(&command->session, method_of(leases), &request.base, timeout_ms, &reply,
                     &leases->failure) == FLY_OK) {
        take_answer(leases, &leases->all[next], &reply, pass_ms);
    } else {
        take_failure(leases, &leases->all[next]);
    }
    next++;
    rpc_reply_fini(&reply);
    while (leases->failure.status == FLY_OK && next < leases->count) {
        next = call_batch(leases, next, pass_ms, timeout_ms);
    }
    const int64_t retry_ms =
        fly_clock_boot_ms() + RETRY_MS + (int64_t)fly_rng_below(&command->session.rng, RETRY_MS);
    for (size_t i = 0; i < leases->count; i++) {
        leases->all[i].due_ms = leases->all[i].due_ms <= pass_ms ? retry_ms : leases->all[i].due_ms;
    }
    if (leases->failure.status == FLY_UNAUTHENTICATED) {
        (void)command_reread_token(command);
    }
}

int64_t leases_due_ms(const struct leases *leases)
{
    int64_t due_ms = INT64_MAX;

    for (size_t i = 0; i < leases->count; i++) {
        due_ms = leases->all[i].due_ms < due_ms ? leases->all[i].due_ms : due_ms;
    }
    return due_ms;
}

struct hold_grant leases_grant(const struct leases *leases)
{
    struct hold_grant first = leases->all[0].grant;

    for (size_t i = 1; i < leases->count; i++) {
        first = leases->all[i].grant.until_ms < first.until_ms ? leases->all[i].grant : first;
    }
    return first;
}
