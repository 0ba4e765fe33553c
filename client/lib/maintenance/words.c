/* words - a maintenance's failures and obstacles as sentences, and its plan as JSON. */
#include <stdarg.h>
#include <stdio.h>

#include "client/lib/maintenance/parts.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "proto/model/care_wire.h"

enum fly_status maintenance_fail(struct failure *failure, enum fly_status status,
                                 Fly__V1__Reason reason, const char *hint, const char *format, ...)
{
    va_list args;

    failure_fini(failure);
    *failure = (struct failure){.status = status,
                                .reason = reason,
                                .retryable = status == FLY_UNAVAILABLE,
                                .connected = true};
    (void)fly_copy_string(failure->hint, sizeof failure->hint, hint);
    va_start(args, format);
    (void)vsnprintf(failure->message, sizeof failure->message, format, args);
    va_end(args);
    return status;
}

static const Fly__V1__Vm *find_in_the_way(const struct maintained_machine *m)
{
    for (size_t i = 0; i < m->in_the_way.count; i++) {
        if (m->in_the_way.items[i]->vm->maintenance == (m->obstacle == MAINTENANCE_OVERLAPS)) {
            return m->in_the_way.items[i]->vm;
        }
    }
    return NULL;
}

const char *maintenance_obstacle_text(const struct maintained_machine *m,
                                      char out[static RPC_TEXT_SIZE])
{
    const Fly__V1__Vm *vm = find_in_the_way(m);
    char text[HOLDING_TEXT_SIZE];

    if (m->obstacle == MAINTENANCE_UNREACHABLE) {
        (void)snprintf(out, RPC_TEXT_SIZE, "the peer of %s does not answer", m->machine->name);
    } else if (vm != NULL) {
        (void)snprintf(out, RPC_TEXT_SIZE, "%.220s, is in the way", holding_text(vm, text));
    } else {
        (void)snprintf(out, RPC_TEXT_SIZE, "the calendar of %s is full", m->machine->name);
    }
    return out;
}

enum fly_status maintenance_check(const struct maintenance *m, struct failure *failure)
{
    static const char *const hints[] = {
        [MAINTENANCE_UNREACHABLE] = "`flyrpc members` shows which nodes are down",
        [MAINTENANCE_OVERLAPS] = "give the times of that maintenance, or destroy it first",
        [MAINTENANCE_ALLOCATION] =
            "move plain allocations with `flyrpc machines drain MACHINE`, and then repeat this",
        [MAINTENANCE_CALENDAR_FULL] = "cancel one of its bookings"};
    const struct maintained_machine *first = NULL;
    char text[RPC_TEXT_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < m->count; i++) {
        if (m->machines[i].obstacle != MAINTENANCE_POSSIBLE && count++ == 0) {
            first = &m->machines[i];
        }
    }
    if (first == NULL) {
        return FLY_OK;
    }
    const bool is_silent = first->obstacle == MAINTENANCE_UNREACHABLE;
    (void)maintenance_fail(failure, is_silent ? FLY_UNAVAILABLE : FLY_FAILED_PRECONDITION,
                           is_silent ? FLY__V1__REASON__REASON_OWNER_UNREACHABLE
                                     : FLY__V1__REASON__REASON_REGION_FULL,
                           hints[first->obstacle], "%s%zu of %zu machines cannot be taken: %s",
                           m->has_begun ? "" : "nothing has changed, as ", count, m->count,
                           maintenance_obstacle_text(first, text));
    return failure->status;
}

static json_t *shape_list(const struct maintenance_list *list)
{
    json_t *array = json_array();

    for (size_t i = 0; i < list->count; i++) {
        (void)json_array_append_new(array, shape_holding(list->items[i]));
    }
    return array;
}

static json_t *shape_obstacle(const struct maintained_machine *m)
{
    static const char *const codes[] = {
#define ROW(name, word) [name] = (word),
        MAINTENANCE_OBSTACLES(ROW)
#undef ROW
    };
    char text[RPC_TEXT_SIZE];

    return m->obstacle == MAINTENANCE_POSSIBLE
               ? json_null()
               : json_pack("{s:s,s:o}", "code", codes[m->obstacle], "text",
                           shape_text(maintenance_obstacle_text(m, text)));
}

/* The last plan of an applied maintenance is empty. */
static json_t *shape_one(const struct maintained_machine *m)
{
    const Fly__V1__MachineCare *care = m->machine->care;

    return json_pack(
        "{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:b,s:b,s:b}", "machine", shape_text(m->machine->name), "vm",
        shape_text_or_null(m->vm), "free_by", shape_time_or_null(m->free_by_ms), "shorten",
        m->shortened != NULL ? json_incref(m->shortened) : shape_list(&m->shorten), "cancel",
        m->cancelled != NULL ? json_incref(m->cancelled) : shape_list(&m->cancel), "obstacle",
        shape_obstacle(m), "in_the_way", shape_list(&m->in_the_way), "cordoned",
        m->machine->cordoned, "down", care_is_down(care), "late", m->is_late);
}

json_t *shape_maintenance(const struct maintenance *m)
{
    json_t *machines = json_array();
    bool is_possible = true;

    for (size_t i = 0; i < m->count; i++) {
        is_possible = is_possible && m->machines[i].obstacle == MAINTENANCE_POSSIBLE;
        (void)json_array_append_new(machines, shape_one(&m->machines[i]));
    }
    return json_pack("{s:o,s:o,s:o,s:o,s:b,s:b,s:o}", "name", shape_text(m->name), "reason",
                     shape_text(m->reason), "starts_at", shape_time_or_null(m->starts_ms),
                     "ends_at", shape_time_or_null(m->ends_ms), "possible", is_possible, "applied",
                     m->is_applied, "machines", machines);
}
