/* tend_idler - runs --idle for reservations in rounds, and shortens those that it finds idle. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "client/cli/machine_list.h"
#include "client/cli/reread_token.h"
#include "client/command/lab/tend_parts.h"
#include "client/lib/output/holding.h"
#include "fly/v1/tending.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/booking.h"
#include "proto/model/idle.h"

enum { IDLE_EXIT_CODE = 10, VMS_PER_PAGE = 1000 };

struct idler {
    struct tend *tend;
    size_t undecided; /* in the last round */
    bool awaits_upgrade;
    /* Of the round. The probes borrow from the pages. */
    json_t *machines; /* the names of the listed ones that it serves */
    struct rpc_reply *pages;
    size_t page_count;
    struct probe *probes;
    size_t count;
};

static bool goes_on(void *user)
{
    return !tend_stops(user, 0);
}

static bool find_machines(struct idler *d)
{
    struct machine_list list = {0};

    memcpy(list.where, d->tend->where, sizeof list.where);
    const bool is_read = machine_list_fetch(&d->tend->command, "", "", 0, &list) == EXIT_DONE;
    for (size_t i = 0; is_read && i < list.count; i++) {
        if (list.machines[i]->host == NULL && !list.machines[i]->programs) {
            (void)json_object_set_new(d->machines, list.machines[i]->name, json_true());
        }
    }
    machine_list_fini(&list);
    return is_read;
}

/* The slice decides again. This only saves running the command. */
static bool may_shorten(const struct idler *d, const Fly__V1__Vm *vm)
{
    const int64_t end_ms =
        session_wall_ms(&d->tend->command.session) + booking_ms(d->tend->grace_s);

    return json_object_get(d->machines, vm->machine) != NULL &&
           !idle_spares(vm->held, vm->starts_at_ms != 0) &&
           (vm->ends_at_ms == 0 || vm->ends_at_ms > end_ms);
}

static bool find_reservations(struct idler *d)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    int code = EXIT_DONE;

    request.limit = VMS_PER_PAGE;
    do {
        struct rpc_reply *reply = command_next_page(&d->pages, &d->page_count);
        if (command_call(&d->tend->command, &rpc_tending_reservations, &request.base, false, reply,
                         &code) != FLY_OK) {
            return false;
        }
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply->message;
        d->probes = reallocarray(d->probes, d->count + page->n_vms + 1, sizeof *d->probes);
        FLY_CHECK(d->probes != NULL);
        for (size_t i = 0; i < page->n_vms; i++) {
            if (may_shorten(d, page->vms[i])) {
                d->probes[d->count++] = (struct probe){.vm = *page->vms[i]};
            }
        }
        request.after = page->next;
    } while (request.after != 0);
    return true;
}

/* The next round repeats a call that has failed. */
static void shorten(const struct idler *d, const Fly__V1__Vm *vm)
{
    Fly__V1__ShortenRequest request = FLY__V1__SHORTEN_REQUEST__INIT;
    struct command *command = &d->tend->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char text[HOLDING_TEXT_SIZE];

    request.vm = vm->id;
    request.idle_grace_s = d->tend->grace_s;
    const enum fly_status status =
        session_call_again(&command->session, &rpc_tending_shorten, &request.base,
                           command->timeout_ms, &reply, &failure);
    const Fly__V1__ExtendReply *answer = (const Fly__V1__ExtendReply *)reply.message;
    if (status != FLY_OK) {
        command_say(command, "warning: cannot shorten %s on %s: %s", vm->id, vm->machine,
                    failure.message);
    } else if (!answer->unchanged && answer->vm != NULL) {
        tend_log(d->tend, "idle", vm->machine, holding_text_utc(answer->vm, text));
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}

/* A broken command shortens nothing, which its admin would otherwise not notice. */
static void conclude(struct idler *d)
{
    const struct probe *example = NULL;
    size_t undecided = 0;

    session_limit(&d->tend->command.session, 0, 0);
    for (size_t i = 0; i < d->count && goes_on(d->tend); i++) {
        const struct probe *probe = &d->probes[i];
        if (probe->exit_code == IDLE_EXIT_CODE) {
            shorten(d, &probe->vm);
        } else if (probe->result != TEND_PASSED && undecided++ == 0) {
            example = probe;
        }
    }
    if (example != NULL && undecided > d->undecided) {
        command_say(&d->tend->command,
                    "warning: --idle has failed for %zu reservation%s, which count%s as in use; on "
                    "%s: %s",
                    undecided, undecided == 1 ? "" : "s", undecided == 1 ? "s" : "",
                    example->vm.machine, example->output);
    }
    d->undecided = undecided;
}

/* tend goes on meanwhile, because machines stay closed without its cleanings. */
static bool cluster_allows(struct idler *d)
{
    struct command *command = &d->tend->command;
    struct failure failure = {0};
    const bool allows = session_requires(&command->session, CHANGE_IDLE_RESERVATIONS,
                                         command->timeout_ms, &failure) == FLY_OK;

    if (!allows && !d->awaits_upgrade) {
        command_say(command, "warning: --idle has no effect yet: %s", failure.message);
    }
    d->awaits_upgrade = !allows;
    failure_fini(&failure);
    return allows;
}

static void run_round(void *user)
{
    struct idler *d = user;
    struct tend *tend = d->tend;
    const struct probe_method method = {
        .command = tend->idle, .timeout_ms = tend->check.timeout_ms, .jobs = tend->jobs};

    (void)command_reread_token(&tend->command);
    session_limit(&tend->command.session, 0, 0);
    *d = (struct idler){tend, d->undecided, d->awaits_upgrade, .machines = json_object()};
    if (tend_find_edge(tend) && cluster_allows(d) && find_machines(d) && find_reservations(d)) {
        probes_run(&method, d->probes, d->count, goes_on, tend);
        conclude(d);
    }
    json_decref(d->machines);
    command_free_pages(d->pages, d->page_count);
    free(d->probes);
}

void tend_idler_run(struct tend *tend, int socket)
{
    struct idler d = {.tend = tend};

    tend_repeat(tend, socket, run_round, &d);
}
