#include "node/cluster/peers/answer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/booking.h"
#include "proto/model/cause.h"
#include "proto/model/holding_end.h"
#include "proto/wire/trace.h"

enum { DETAIL_MAX = 16 * 1024 };

void slice_format(uint32_t tag, char out[static SLICE_TEXT_SIZE])
{
    const uint8_t bytes[] = {(uint8_t)(tag >> 16), (uint8_t)(tag >> 8), (uint8_t)tag};

    fly_hex_encode(bytes, sizeof bytes, out);
}

bool slice_parse(const char *text, uint32_t *tag)
{
    uint8_t bytes[3] = {0};
    const bool ok = fly_hex_decode(text, strlen(text), bytes, sizeof bytes);

    *tag = (uint32_t)bytes[0] << 16 | (uint32_t)bytes[1] << 8 | bytes[2];
    return ok;
}

void call_log(enum fly_log_level level, const char *event, const struct fly_field *fields,
              size_t count, const struct rpc_call *call)
{
    struct fly_field all[CALL_FIELDS_MAX + 1];
    char trace[TRACE_ID_TEXT_SIZE];

    FLY_CHECK(count <= CALL_FIELDS_MAX);
    memcpy(all, fields, count * sizeof *all);
    if (call != NULL && frame_trace_present(rpc_call_trace(call))) {
        trace_id_format(rpc_call_trace(call), trace);
        all[count++] = F_STR("trace", trace);
    }
    fly_log_write(level, event, all, count);
}

void vm_message_fill(struct vm_message *m, const struct vm *vm)
{
    m->vm = *vm;
    vmid_format(vm->id, m->id);
    slice_format(vmid_tag(vm->id), m->slice);
    m->pb = (Fly__V1__Vm)FLY__V1__VM__INIT;
    m->pb.id = m->id;
    m->pb.name = m->vm.name;
    m->pb.region = m->vm.region;
    m->pb.machine = m->vm.machine;
    m->pb.cores = vm->cores;
    m->pb.memory_bytes = vm->memory_bytes;
    RESERVATION_SET(&m->pb, vm->reservation);
    m->pb.state = (Fly__V1__VmState)vm->state;
    m->pb.slice = m->slice;
    m->pb.seq = vm->seq;
    m->pb.key = (ProtobufCBinaryData){.len = FLY_KEY_SIZE, .data = m->vm.key.bytes};
    m->pb.created_at_ms = vm->created_ms;
    m->pb.ends_at_ms = vm->ends_ms;
    m->pb.destroyed_at_ms = vm->destroyed_ms;
    m->pb.subject = m->vm.subject;
    m->pb.labels = m->vm.labels;
    m->pb.machine_address = m->vm.machine_address;
    m->pb.where = m->vm.conditions.where;
    m->pb.not_with = m->vm.conditions.not_with;
    m->pb.revoked_by = m->vm.revoked_by;
    m->pb.end_reason = m->vm.end_reason;
    if (vm->reserved) {
        m->pb.machine_labels = m->vm.machine_labels;
        m->pb.whole_machine = vm->whole;
        m->pb.reserved = true;
        m->pb.held = vm->held;
        m->pb.fixed_end = vm->fixed_end;
        m->pb.starts_at_ms = booking_ms(vm->starts_s);
        m->pb.missed = vm->missed;
        m->pb.maintenance = vm->maintenance;
        m->pb.formerly_endless = vm->former_end_ms == STAY_ENDLESS;
        m->pb.former_end_at_ms = m->pb.formerly_endless ? 0 : vm->former_end_ms;
        m->pb.limit_at_ms = vm->limit_ms;
        (void)devices_format_numbers(&vm->devices, m->devices);
        m->pb.devices = m->devices;
        m->pb.guests = m->vm.access.guests;
        m->pb.offered_to = m->vm.access.offered_to;
    }
    if (vm->access.continues != 0) {
        vmid_format(vm->access.continues, m->continues);
        m->pb.continues = m->continues;
    }
    if (workload_given(&vm->workload)) {
        m->pb.workload =
            (ProtobufCBinaryData){.len = FLY_WORKLOAD_SIZE, .data = m->vm.workload.bytes};
        m->pb.want = (Fly__V1__VmWant)vm->want;
        m->pb.turn = vm->turn;
        m->pb.port = vm->seen.port;
        m->pb.healthy = vm->seen.healthy;
        m->pb.exit_code = vm->seen.exit_code;
        m->pb.signal = vm->seen.signal;
        m->pb.reason = (Fly__V1__VmReason)vm->seen.reason;
        m->pb.restarts = vm->seen.restarts;
    }
}

void vm_message_locate(struct vm_message *m, const struct directory *d, const char *here)
{
    const struct gossip_member *host = directory_host(d, vmid_tag(m->vm.id));
    /* Nobody observes the VMs of a host that is dead, has left, or was forgotten. */
    const bool unobserved =
        host != NULL ? !host->self && host->state >= GOSSIP_DEAD : d->member_count > 1;
    if (unobserved &&
        (m->vm.state == VM_STARTED || m->vm.state == VM_CREATING || m->vm.state == VM_STOPPING)) {
        m->pb.reason = FLY__V1__VM_REASON__VM_REASON_HOST;
    }
    if (!workload_given(&m->vm.workload)) {
        return;
    }
    (void)fly_copy_string(m->node, sizeof m->node, host != NULL ? host->credential.name : here);
    (void)directory_vm_address(d, vmid_tag(m->vm.id), m->address, sizeof m->address);
    m->pb.node = m->node;
    m->pb.address = m->address;
}

static void fill_access(struct event_message_pb *m)
{
    m->pb.access_change = (Fly__V1__AccessChange)m->event.access_change;
    m->pb.access_user = m->event.access_user;
    if (m->event.other_vm != 0) {
        vmid_format(m->event.other_vm, m->other_vm);
        *(m->event.end_cause != 0 ? &m->pb.successor : &m->pb.predecessor) = m->other_vm;
    }
}

void event_message_fill(struct event_message_pb *m, const struct event *event)
{
    m->event = *event;
    m->id[0] = '\0';
    if (event->vm != 0) {
        vmid_format(event->vm, m->id);
    }
    slice_format(event->slice, m->slice);
    m->pb = (Fly__V1__Event)FLY__V1__EVENT__INIT;
    m->pb.slice = m->slice;
    m->pb.incarnation = event->incarnation;
    m->pb.seq = event->seq;
    m->pb.type = (Fly__V1__EventType)event->type;
    m->pb.time_ms = event->time_ms;
    m->pb.vm = m->id;
    m->pb.name = m->event.name;
    m->pb.machine = m->event.machine;
    m->pb.region = m->event.region;
    m->pb.cores = event->cores;
    m->pb.memory_bytes = event->memory_bytes;
    RESERVATION_SET(&m->pb, event->reservation);
    m->pb.state = (Fly__V1__VmState)event->state;
    m->pb.machine_cores_free = event->machine_cores_free;
    m->pb.machine_extra_millicores_free = event->machine_extra_millicores_free;
    m->pb.machine_memory_free_bytes = event->machine_memory_free_bytes;
    m->pb.want = (Fly__V1__VmWant)event->want;
    m->pb.turn = event->turn;
    m->pb.port = event->seen.port;
    m->pb.healthy = event->seen.healthy;
    m->pb.exit_code = event->seen.exit_code;
    m->pb.signal = event->seen.signal;
    m->pb.reason = (Fly__V1__VmReason)event->seen.reason;
    m->pb.restarts = event->seen.restarts;
    m->pb.by = m->event.by;
    m->pb.machine_labels = m->event.details.labels;
    m->pb.machine_address = m->event.details.address;
    m->pb.ends_at_ms = event->ends_ms;
    m->pb.revoked = event->revoked;
    m->pb.shortened = event->shortened;
    m->pb.idle = event->idle;
    m->pb.maintenance = event->maintenance;
    m->pb.lease_s = event->lease_s;
    *(event->vm != 0 ? &m->pb.end_reason : &m->pb.cordon_reason) = m->event.note;
    device_texts_fill(&m->devices, &event->machine_devices);
    m->pb.machine_devices = m->devices.all;
    m->pb.machine_devices_free = m->devices.free;
    m->pb.machine_clean_s = event->care.clean_s;
    m->pb.machine_care = care_message_fill(&m->care, &m->event.care);
    m->pb.care_change = (Fly__V1__CareChange)event->care_change;
    m->pb.owner = m->event.owner;
    m->pb.starts_at_ms = booking_ms(event->starts_s);
    m->pb.machine_booked_at_ms = booking_ms(event->machine_booked_s);
    m->pb.end_cause = (Fly__V1__EndCause)event->end_cause;
    if (event->tenure.reserved) {
        (void)devices_format_numbers(&event->tenure.devices, m->held_devices);
        m->pb.reserved = true;
        m->pb.whole_machine = event->tenure.whole;
        m->pb.devices = m->held_devices;
        m->pb.labels = m->event.tenure.labels;
        m->pb.started_at_ms = event->tenure.started_ms;
        m->pb.waited_ms = event->tenure.waited_ms;
        fill_access(m);
    }
}

static void add_tags(struct region_tags *out, const struct catalog *c,
                     const struct catalog_region *region)
{
    struct catalog_candidate slices[8];
    uint32_t n = catalog_slices(c, region->code, slices, FLY_ARRAY_COUNT(slices));

    for (uint32_t i = 0; i < n && out->count < REGION_TAGS_MAX; i++) {
        if (slices[i].doubtful && !slices[0].doubtful) {
            break; /* a key's home is for its life: none that may be gone while others are sure */
        }
        Fly__V1__RegionTag *t = &out->pb[out->count];
        *t = (Fly__V1__RegionTag)FLY__V1__REGION_TAG__INIT;
        t->region = (char *)region->code;
        t->tag = slices[i].slice;
        t->cores_free_max = slices[i].cores_free_max;
        t->memory_free_max_bytes = slices[i].memory_free_max_bytes;
        out->pointers[out->count++] = t;
    }
}

void region_tags_add(struct region_tags *out, const struct catalog *c, const char *region)
{
    const struct catalog_region *r = catalog_region_find(c, region);

    if (r != NULL && r->machines > 0) {
        add_tags(out, c, r);
    }
}

void region_tags_fill(struct region_tags *out, const struct catalog *c)
{
    out->count = 0;
    for (uint32_t i = 0; i < catalog_region_count(c); i++) {
        if (catalog_region_at(c, i)->machines > 0) {
            add_tags(out, c, catalog_region_at(c, i));
        }
    }
}

void refusal_set(struct refusal *r, enum fly_status status, Fly__V1__Reason reason, bool retryable,
                 const char *hint, const char *format, ...)
{
    va_list args;

    r->status = status;
    r->reason = reason;
    r->retryable = retryable;
    (void)fly_copy_string(r->hint, sizeof r->hint, hint != NULL ? hint : "");
    r->advice = (struct setting_advice){0};
    r->tags = NULL;
    r->leader[0] = '\0';
    r->replaced_by[0] = '\0';
    r->unknown_keys = NULL;
    r->summary = NULL;
    r->period.starts_ms = 0;
    memset(&r->bookable, 0, sizeof r->bookable);
    r->obstacles = NULL;
    r->obstacles_shown = 0;
    r->obstacle_count = 0;
    r->slice = 0;
    r->settled = false;
    r->cause = CAUSE(UNSTATED);
    va_start(args, format);
    (void)vsnprintf(r->message, sizeof r->message, format, args);
    va_end(args);
}

void refusal_add_period(struct refusal *r, int64_t starts_ms, int64_t ends_ms)
{
    char period[HOLDING_TEXT_SIZE];
    size_t used = strlen(r->message);

    r->period.starts_ms = starts_ms;
    r->period.ends_ms = ends_ms;
    r->period.at = used;
    fly_text_append(r->message, sizeof r->message, &used, " %s",
                    holding_period(starts_ms, ends_ms, period));
}

size_t refusal_pack(const struct refusal *r, uint8_t *out, size_t max)
{
    Fly__V1__Refusal pb = FLY__V1__REFUSAL__INIT;
    Fly__V1__SettingAdvice advice = FLY__V1__SETTING_ADVICE__INIT;
    char summary[sizeof r->message];

    pb.reason = r->reason;
    pb.message = (char *)r->message;
    pb.hint = (char *)r->hint;
    pb.retryable = r->retryable;
    pb.leader = (char *)r->leader;
    pb.slice = r->slice;
    pb.settled = r->settled;
    pb.cause = r->cause;
    pb.replaced_by = (char *)r->replaced_by;
    pb.unknown_keys = (char *)r->unknown_keys;
    pb.names_obstacles = r->summary != NULL;
    pb.summary = (char *)r->summary;
    pb.obstacles = r->obstacles;
    pb.n_obstacles = r->obstacles_shown;
    pb.obstacle_count = r->obstacle_count;
    pb.bookable_count = r->bookable.count;
    pb.bookable_from_ms = r->bookable.from_ms;
    pb.bookable_until_ms = r->bookable.until_ms;
    if (r->period.starts_ms != 0) {
        (void)snprintf(summary, sizeof summary, "%.*s", (int)r->period.at, r->message);
        pb.summary = summary;
        pb.period_starts_at_ms = r->period.starts_ms;
        pb.period_ends_at_ms = r->period.ends_ms;
    }
    if (r->advice.setting != NULL) {
        advice.setting = (char *)r->advice.setting;
        advice.value = (char *)r->advice.value;
        advice.lead = (char *)r->advice.lead;
        pb.advice = &advice;
    }
    if (r->tags != NULL) {
        pb.n_tags = r->tags->count;
        pb.tags = (Fly__V1__RegionTag **)r->tags->pointers;
    }
    return fly__v1__refusal__get_packed_size(&pb) <= max ? fly__v1__refusal__pack(&pb, out) : 0;
}

void refusal_send(struct rpc_call *call, const struct refusal *r)
{
    uint8_t detail[DETAIL_MAX];
    size_t size = refusal_pack(r, detail, sizeof detail);

    rpc_call_fail(call, r->status, r->message, (struct fly_bytes){.data = detail, .size = size});
}

void refusal_turn_away(struct rpc_call *call, const struct refusal *r)
{
    uint8_t detail[DETAIL_MAX];
    size_t size = refusal_pack(r, detail, sizeof detail);

    rpc_call_turn_away(call, r->status, r->message,
                       (struct fly_bytes){.data = detail, .size = size});
}
