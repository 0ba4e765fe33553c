#include "client/lib/output/shape_reply.h"

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_devices.h"
#include "client/lib/output/shape_member_event.h"
#include "client/lib/output/shape_obstacles.h"
#include "fly/v1/council.pb-c.h"
#include "fly/v1/deploys.pb-c.h"
#include "proto/base/time.h"
#include "proto/model/machine.h"

static json_t *number(uint64_t value)
{
    return json_integer(value <= INT64_MAX ? (json_int_t)value : INT64_MAX);
}

static json_t *number_or_null(uint64_t value)
{
    return value != 0 ? number(value) : json_null();
}

/* Takes the value over. A failure makes the array NULL. */
static void append(json_t **array, json_t *value)
{
    if (json_array_append_new(*array, value) != 0) {
        json_decref(*array);
        *array = NULL;
    }
}

json_t *shape_absent_peers(Fly__V1__AbsentPeer *const *absent, size_t count)
{
    json_t *peers = json_array();

    for (size_t i = 0; i < count; i++) {
        append(&peers, json_pack("{s:o,s:o}", "slice", shape_text(absent[i]->slice), "node",
                                 shape_text(absent[i]->node)));
    }
    return peers;
}

json_t *shape_candidates(const ProtobufCMessage *message)
{
    const Fly__V1__CandidatesReply *reply = (const Fly__V1__CandidatesReply *)message;
    json_t *candidates = json_array();
    json_t *unheard = json_array();

    for (size_t i = 0; i < reply->n_candidates; i++) {
        const Fly__V1__Candidate *c = reply->candidates[i];
        append(&candidates,
               json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o*,s:o*}", "machine",
                         shape_text(c->machine), "region", shape_text(c->region), "slice",
                         shape_text(c->slice), "cores_free", number(c->cores_free),
                         "millicores_free", number(MILLICORES_FREE(c)), "memory_free_bytes",
                         number(c->memory_free_bytes), "fits", number(c->fits), "age_ms",
                         number(c->age_ms), "labels", shape_labels(c->labels), "address",
                         shape_text_or_null(c->address), "devices",
                         shape_device_shares(c->devices, c->devices_free), "free_until",
                         reply->ends_at_ms != 0 ? shape_time_or_null(c->free_until_ms) : NULL));
    }
    for (size_t i = 0; i < reply->n_unheard; i++) {
        append(&unheard, shape_text(reply->unheard[i]));
    }
    json_t *object = json_pack(
        "{s:o,s:o,s:o,s:o,s:o,s:o*}", "candidates", candidates, "machines", number(reply->machines),
        "fits", number(reply->fits), "unheard", unheard, "absent",
        shape_absent_peers(reply->absent, reply->n_absent), "no_match",
        reply->where[0] != '\0' || reply->no_match ? json_boolean(reply->no_match) : NULL);
    if (reply->ends_at_ms != 0) {
        (void)json_object_set_new(object, "starts_at", shape_time_or_null(reply->starts_at_ms));
        (void)json_object_set_new(object, "ends_at", shape_time_or_null(reply->ends_at_ms));
    }
    if (reply->starts_at_ms != 0) {
        (void)json_object_set_new(object, "over_quota", number(reply->over_quota));
        (void)json_object_set_new(object, "awaited", number(reply->awaited));
    }
    return shape_add_unknown_keys(object, reply->unknown_keys);
}

json_t *shape_deleted_log(const ProtobufCMessage *message)
{
    return json_pack("{s:o}", "next", number(((const Fly__V1__LogsReply *)message)->next));
}

void shape_put_history(struct json_out *out, const ProtobufCMessage *message)
{
    const Fly__V1__HistoryReply *page = (const Fly__V1__HistoryReply *)message;

    json_out_object(out, NULL);
    json_out_array(out, "changes");
    for (size_t i = 0; i < page->n_events; i++) {
        shape_put_event(out, page->events[i], NULL);
    }
    json_out_close(out);
    json_out_value(out, "next", page->next[0] != '\0' ? shape_cursor(page->next) : json_null());
    if (page->n_members > 0) {
        json_out_array(out, "members");
        for (size_t i = 0; i < page->n_members; i++) {
            json_out_value(out, NULL, shape_member_event(page->members[i]));
        }
        json_out_close(out);
    }
    if (page->n_unreachable > 0) {
        json_out_array(out, "unreachable");
        for (size_t i = 0; i < page->n_unreachable; i++) {
            json_out_text(out, NULL, page->unreachable[i]);
        }
        json_out_close(out);
        json_out_value(out, "absent", shape_absent_peers(page->absent, page->n_absent));
    }
    json_out_close(out);
}

json_t *shape_stats(const ProtobufCMessage *message)
{
    const Fly__V1__StatsReply *stats = (const Fly__V1__StatsReply *)message;
    const double cores =
        stats->n_samples > 0 ? stats->samples[stats->n_samples - 1]->millicores / 1000.0 : 0;
    char started[FLY_TIME_TEXT_SIZE];

    fly_time_format(stats->started_at_ms, started);
    return json_pack("{s:f,s:o,s:o,s:o,s:o,s:b,s:o}", "cores_used", cores, "memory_used_bytes",
                     number(stats->memory_bytes), "processes", number(stats->processes),
                     "disk_bytes", number_or_null(stats->disk_bytes), "disk_max_bytes",
                     number_or_null(stats->disk_max_bytes), "disk_full", (int)stats->disk_full,
                     "started_at", stats->started_at_ms > 0 ? json_string(started) : json_null());
}

json_t *shape_store(const ProtobufCMessage *message)
{
    const Fly__V1__ReplicasReply *reply = (const Fly__V1__ReplicasReply *)message;
    json_t *members = json_array();
    json_t *slices = json_array();
    json_t *active = json_array();
    json_t *suspended = json_array();

    for (size_t i = 0; i < reply->n_replicas; i++) {
        const Fly__V1__Replica *r = reply->replicas[i];
        append(&members, json_pack("{s:o,s:b}", "node", shape_text(r->node), "up", r->up));
    }
    for (size_t i = 0; i < reply->n_slices; i++) {
        const Fly__V1__SharedSlice *s = reply->slices[i];
        append(&slices, json_pack("{s:o,s:o,s:b}", "slice", shape_text(s->slice), "node",
                                  shape_text(s->node), "together", s->together));
    }
    for (size_t i = 0; i < reply->n_failover_apps; i++) {
        append(&active, shape_text(reply->failover_apps[i]));
    }
    for (size_t i = 0; i < reply->n_suspended_apps; i++) {
        append(&suspended, shape_text(reply->suspended_apps[i]));
    }
    return json_pack("{s:o,s:o,s:o,s:o,s:o}", "replicas", members, "slices", slices, "summary",
                     shape_text(reply->summary), "failover_apps", active, "suspended_apps",
                     suspended);
}

json_t *shape_follow_hook(const ProtobufCMessage *message)
{
    const Fly__V1__FollowHook *hook = (const Fly__V1__FollowHook *)message;
    char time[FLY_TIME_TEXT_SIZE];

    fly_time_format(hook->delivered_ms, time);
    json_t *delivery = hook->delivered_ms != 0
                           ? json_pack("{s:s,s:b}", "at", time, "ping", (int)hook->ping)
                           : json_null();
    return json_pack("{s:o*,s:o,s:o}", "secret",
                     hook->secret[0] != '\0' ? shape_text(hook->secret) : NULL, "node",
                     shape_text(hook->node), "last_delivery", delivery);
}
