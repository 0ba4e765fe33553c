#include "client/cli/machine_waiters.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/output/expected_start.h"
#include "client/lib/output/shape_line.h"
#include "fly/v1/line.rpc.h"
#include "proto/model/placement.h"

enum { SHOWN_MAX = 5 };

static bool is_running_reservation(const Fly__V1__Vm *vm)
{
    return vm != NULL && vm->reserved && vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED;
}

static const Fly__V1__ListWaitersReply *page_at(const struct machine_waiters *all, size_t index)
{
    return (const Fly__V1__ListWaitersReply *)all->pages[index].message;
}

static void fetch_pages(struct machine_waiters *out, struct command *command, char **machines,
                        size_t count)
{
    Fly__V1__ListWaitersRequest request = FLY__V1__LIST_WAITERS_REQUEST__INIT;

    request.machines = machines;
    request.n_machines = count;
    for (;;) {
        struct rpc_reply *reply = command_next_page(&out->pages, &out->page_count);
        if (!command_try_once(command, &rpc_line_list, &request.base, reply)) {
            rpc_reply_fini(reply);
            out->page_count--;
            return;
        }
        if (page_at(out, out->page_count - 1)->next <= request.after) {
            return;
        }
        request.after = page_at(out, out->page_count - 1)->next;
    }
}

void machine_waiters_fetch(struct machine_waiters *out, struct command *command,
                           const Fly__V1__Vm *const *vms, size_t count)
{
    char *machines[FLY_PARTS_VMS_MAX];
    size_t named = 0;

    *out = (struct machine_waiters){0};
    for (size_t i = 0; i < count; i++) {
        if (is_running_reservation(vms[i])) {
            machines[named++] = vms[i]->machine;
        }
        if (named == FLY_PARTS_VMS_MAX || (named > 0 && i + 1 == count)) {
            fetch_pages(out, command, machines, named);
            named = 0;
        }
    }
}

/* `machine` NULL: for any. An edge of the previous release lists all waiters, without machines. */
static bool waits_for(const Fly__V1__Waiter *waiter, const char *machine)
{
    for (size_t i = 0; i < waiter->n_machines && waiter_is_complete(waiter); i++) {
        if (machine == NULL || strcmp(waiter->machines[i], machine) == 0) {
            return true;
        }
    }
    return false;
}

json_t *machine_waiters_shape(const struct machine_waiters *all, const Fly__V1__Vm *vm,
                              json_t *object)
{
    json_t *waiters = json_array();

    for (size_t i = 0; i < all->page_count && is_running_reservation(vm); i++) {
        for (size_t k = 0; k < page_at(all, i)->n_waiters; k++) {
            if (waits_for(page_at(all, i)->waiters[k], vm->machine)) {
                (void)json_array_append_new(waiters, shape_waiter(page_at(all, i)->waiters[k]));
            }
        }
    }
    if (json_array_size(waiters) > 0) {
        (void)json_object_set(object, "waiters", waiters);
    }
    json_decref(waiters);
    return object;
}

static void tell_waiter(struct command *command, const Fly__V1__Waiter *w, bool as_note)
{
    const int64_t now_ms = session_wall_ms(&command->session);
    char age[COMMAND_AGE_TEXT];
    char start[EXPECTED_START_SIZE];
    char more[32] = "";
    char text[RPC_TEXT_SIZE];

    command_age_text(now_ms > w->arrived_at_ms ? (uint64_t)(now_ms - w->arrived_at_ms) : 0, age);
    (void)expected_start_text(w->expected_start_ms, w->no_start, now_ms, start);
    if (w->n_machines > 1) {
        (void)snprintf(more, sizeof more, " and %zu more", w->n_machines - 1);
    }
    (void)snprintf(text, sizeof text, "%.63s has waited %s%s, and could use %.63s%s%s%s",
                   w->subject, age, w->demand->launch->urgent ? " urgently" : "", w->machines[0],
                   more, start[0] != '\0' ? "; " : "", start);
    if (as_note) {
        command_say(command, "note: %s", text);
    } else {
        command_put_line("waiter", text);
    }
}

static void tell(const struct machine_waiters *all, struct command *command, bool as_note)
{
    char text[RPC_TEXT_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < all->page_count; i++) {
        for (size_t k = 0; k < page_at(all, i)->n_waiters; k++) {
            if (waits_for(page_at(all, i)->waiters[k], NULL) && count++ < SHOWN_MAX) {
                tell_waiter(command, page_at(all, i)->waiters[k], as_note);
            }
        }
    }
    if (count <= SHOWN_MAX) {
        return;
    }
    (void)snprintf(text, sizeof text, "%zu more wait: see 'flyrpc list --waiting --machine NAME'",
                   count - SHOWN_MAX);
    if (as_note) {
        command_say(command, "note: %s", text);
    } else {
        command_put_line("waiter", text);
    }
}

void machine_waiters_put(const struct machine_waiters *all, struct command *command)
{
    tell(all, command, false);
}

void machine_waiters_say(const struct machine_waiters *all, struct command *command)
{
    tell(all, command, true);
}

void machine_waiters_fini(struct machine_waiters *all)
{
    command_free_pages(all->pages, all->page_count);
}
