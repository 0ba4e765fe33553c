/* owner_access - calls about guests and offers, and launches that succeed a VM (access.h). */
#include "node/slice/core/leader/owner_parts.h"
#include "node/slice/core/state/access.h"
#include "proto/model/devices.h"
#include "proto/model/guests.h"

/* Only the log judges it, because other changes of the same VM may be on their way. */
void owner_call_access(struct owner *o, const struct owner_call *c)
{
    struct command command = owner_command_of(c, COMMAND_ACCESS);

    if (!access_request_ok(c->access, c->name)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_INVALID_ARGUMENT,
                             "the change of access is invalid");
        return;
    }
    command.access = c->access;
    (void)owner_propose(o, c, &command, NULL);
}

void owner_refuse_access(struct owner *o, uint64_t cookie, const struct command *c, uint32_t slot)
{
    const char *obstacle =
        slice_access_obstacle(slice_record_at(o->state, slot), c->access, c->name);

    /* A later command of the same entry may have removed the obstacle. */
    owner_answer_refused(o, cookie, OWNER_ACCESS,
                         obstacle != NULL ? FLY_FAILED_PRECONDITION : FLY_UNAVAILABLE,
                         obstacle != NULL ? obstacle : "the VM changed during the request");
}

uint32_t owner_choose_successor(const struct owner *o, const struct owner_call *c)
{
    const uint32_t slot = slice_machine_find(o->state, c->machine);
    const struct placing_spec spec = owner_spec(o, c);
    struct devices devices = {0};

    if (!owner_has_in_region(o, slot, c->region) ||
        !slice_may_succeed(o->state, slot, c->subject, &c->terms, owner_slice_ms(o, o->called))) {
        return SLICE_NONE;
    }
    if (c->terms.starts_s != 0) {
        return owner_choose_booking(o, c);
    }
    struct placing_machine m = owner_describe(o, slot, &spec, &devices);

    /* The predecessor had all of the machine, and ends no earlier, so no booking loses time. */
    m.in_use = false;
    m.booked_s = 0;
    devices_set_free(&devices, true);
    return placing_judge(&m, &spec).lacks == 0 ? slot : SLICE_NONE;
}
