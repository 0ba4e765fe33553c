#include "client/lib/output/shape_line.h"

#include <stdio.h>

#include "client/lib/output/exits.h"
#include "client/lib/output/expected_start.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_obstacles.h"
#include "proto/base/check.h"
#include "proto/events/notice_words.h"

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

static json_t *shape_detachment(const Fly__V1__Detachment *d)
{
    return d == NULL ? json_null()
                     : json_pack("{s:o,s:o,s:o}", "key", shape_text(d->key), "until",
                                 shape_time_or_null(d->until_ms), "node", shape_text(d->node));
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
    (void)json_object_set_new(object, "detached", shape_detachment(demand->detached));
    if (waiter->n_machines > 0) {
        (void)json_object_set_new(object, "machines",
                                  shape_machine_names(waiter->machines, waiter->n_machines));
    }
    return shape_expected_start(object, waiter->expected_start_ms, waiter->no_start);
}

/* --- detached waiters and notices --- */

void detached_outcome(const Fly__V1__DetachedWaiter *w, char out[static RPC_TEXT_SIZE])
{
    if (w->state == FLY__V1__DETACHED_STATE__DETACHED_STATE_WAITING && w->position == 0) {
        (void)snprintf(out, RPC_TEXT_SIZE, "the request waits for a place in the line");
    } else if (w->state == FLY__V1__DETACHED_STATE__DETACHED_STATE_WAITING) {
        (void)snprintf(out, RPC_TEXT_SIZE, "the request waits at position %u", w->position);
    } else if (w->n_vms > 0) {
        (void)snprintf(out, RPC_TEXT_SIZE, "the request has got %.63s%s, as %.16s",
                       w->vms[0]->machine, w->n_vms > 1 ? " and more" : "", w->vms[0]->id);
    } else if (w->state == FLY__V1__DETACHED_STATE__DETACHED_STATE_CANCELLED) {
        (void)snprintf(out, RPC_TEXT_SIZE, "the request was cancelled%s%.63s",
                       w->cancelled_by[0] != '\0' ? " by " : "", w->cancelled_by);
    } else if (w->refusal != NULL) {
        (void)snprintf(out, RPC_TEXT_SIZE, "the request was refused: %.*s", RPC_TEXT_SIZE - 32,
                       w->refusal->message);
    } else {
        (void)snprintf(out, RPC_TEXT_SIZE, "the wait has ended without a turn");
    }
}

json_t *shape_detached(const Fly__V1__DetachedWaiter *w, vm_shaper *vm_json)
{
    static const char *const states[] = {"waiting", "reserved", "cancelled", "timed_out", "failed"};
    const Fly__V1__LaunchRequest *launch = w->demand->launch;
    Fly__V1__Waiter place = FLY__V1__WAITER__INIT;
    json_t *vms = json_array();

    place.subject = w->subject;
    place.demand = w->demand;
    place.arrived_at_ms = w->arrived_at_ms;
    place.position = w->position;
    place.at_quota = w->at_quota;
    place.expected_start_ms = w->expected_start_ms;
    place.no_start = w->no_start;
    for (size_t i = 0; i < w->n_vms; i++) {
        (void)json_array_append_new(vms, vm_json(w->vms[i]));
    }
    json_t *object = shape_waiter(&place);
    (void)json_object_del(object, "turn");
    (void)json_object_update_new(
        object, json_pack("{s:s,s:o,s:o,s:o,s:o,s:o,s:o}", "state",
                          (size_t)w->state < FLY_ARRAY_COUNT(states) ? states[w->state] : "unknown",
                          "ttl_s", launch->ttl_s != 0 ? json_integer(launch->ttl_s) : json_null(),
                          "ends_at", shape_time_or_null(launch->ends_at_ms), "ended_at",
                          shape_time_or_null(w->ended_at_ms), "vms", vms, "cancelled_by",
                          shape_text_or_null(w->cancelled_by), "refusal",
                          w->refusal != NULL ? shape_text(w->refusal->message) : json_null()));
    if (w->refusal != NULL) {
        (void)json_object_set_new(object, "refusal_reason",
                                  json_string(reason_name(w->refusal->reason)));
    }
    if (w->n_obstacles > 0) {
        (void)json_object_set_new(object, "obstacles",
                                  shape_obstacles(w->obstacles, w->n_obstacles));
    }
    return object;
}

json_t *shape_detached_list(const Fly__V1__ListDetachedReply *reply, vm_shaper *vm_json)
{
    json_t *waiters = json_array();

    for (size_t i = 0; i < reply->n_waiters; i++) {
        if (detached_is_complete(reply->waiters[i])) {
            (void)json_array_append_new(waiters, shape_detached(reply->waiters[i], vm_json));
        }
    }
    return json_pack("{s:o,s:o}", "waiters", waiters, "unreachable",
                     shape_machine_names(reply->unreachable, reply->n_unreachable));
}

json_t *shape_notices(const ProtobufCMessage *message)
{
    const Fly__V1__NoticesReply *reply = (const Fly__V1__NoticesReply *)message;
    json_t *notices = json_array();

    for (size_t i = 0; i < reply->n_notices; i++) {
        const Fly__V1__OwnerNotice *n = reply->notices[i];
        (void)json_array_append_new(
            notices,
            json_pack("{s:o,s:s,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:b,s:o*,s:o}", "id",
                      shape_text(n->id), "kind", notice_kind_word(n->kind), "time",
                      shape_time_or_null(n->time_ms), "owner", shape_text(n->owner), "vm",
                      shape_text(n->vm), "name", shape_text(n->name), "machine",
                      shape_text(n->machine), "starts_at", shape_time_or_null(n->starts_at_ms),
                      "ends_at", shape_time_or_null(n->ends_at_ms), "by", shape_text_or_null(n->by),
                      "reason", shape_text_or_null(n->reason), "held", n->held, "taken",
                      n->taken ? json_true() : NULL, "text", shape_text(n->text)));
    }
    return json_pack("{s:o,s:o}", "notices", notices, "cursor", shape_text(reply->cursor));
}
