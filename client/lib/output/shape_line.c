#include "client/lib/output/shape_line.h"

#include "client/lib/output/shape.h"

json_t *shape_machine_names(char *const *names, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(array, shape_text(names[i]));
    }
    return array;
}

static json_t *shape_part(const Fly__V1__LaunchRequest *launch, uint32_t count)
{
    const bool sized = !launch->whole_machine;

    return json_pack("{s:o,s:o,s:o,s:o,s:o,s:b,s:o,s:o,s:o,s:I}", "name",
                     shape_text_or_null(launch->name), "labels", shape_labels(launch->labels),
                     "region", shape_text(launch->region[0] != '\0' ? launch->region : "any"),
                     "where", shape_labels(launch->where), "candidates",
                     shape_machine_names(launch->candidates, launch->n_candidates), "whole_machine",
                     launch->whole_machine, "cores",
                     sized ? json_integer(launch->cores) : json_null(), "memory_bytes",
                     sized ? json_integer((json_int_t)launch->memory_bytes) : json_null(),
                     "devices", shape_labels(launch->devices), "count", (json_int_t)count);
}

json_t *shape_waiter(const Fly__V1__Waiter *waiter)
{
    const Fly__V1__Demand *demand = waiter->demand;
    json_t *more = json_array();
    json_t *object = json_pack("{s:o,s:o,s:I,s:b}", "subject", shape_text(waiter->subject),
                               "arrived_at", shape_time_or_null(waiter->arrived_at_ms), "position",
                               (json_int_t)waiter->position, "turn", waiter->turn);

    for (size_t i = 0; i < demand->n_more_parts; i++) {
        const Fly__V1__LaunchPart *part = demand->more_parts[i];
        if (part->launch != NULL) {
            (void)json_array_append_new(more, shape_part(part->launch, part->count));
        }
    }
    (void)json_object_update_new(object, shape_part(demand->launch, demand->count));
    (void)json_object_update_new(object, json_pack("{s:b,s:b,s:b,s:b,s:o}", "partial",
                                                   demand->partial, "program", demand->program,
                                                   "urgent", demand->launch->urgent, "at_quota",
                                                   waiter->at_quota, "and", more));
    return object;
}
