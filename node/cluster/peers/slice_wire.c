#include "node/cluster/peers/slice_wire.h"

#include <string.h>

#include "node/slice/core/base/limits.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/booking.h"
#include "proto/model/machine_labels.h"

enum { INTERN_MAX = 256, INTERN_SIZE = 160 };

const char *text_intern(const char *text)
{
    static char kept[INTERN_MAX][INTERN_SIZE]; /* the loop's thread only */
    static uint32_t count;
    char cut[INTERN_SIZE];

    (void)fly_copy_string(cut, sizeof cut, text);
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(kept[i], cut) == 0) {
            return kept[i];
        }
    }
    if (count == INTERN_MAX) {
        return "the slice owner rejected the request";
    }
    (void)fly_copy_string(kept[count], INTERN_SIZE, cut);
    return kept[count++];
}

static void earmark_fill(Fly__V1__EarmarkId *pb, const struct earmark_id *earmark)
{
    *pb = (Fly__V1__EarmarkId)FLY__V1__EARMARK_ID__INIT;
    pb->slice = earmark->slice;
    pb->term = earmark->term;
    pb->boot = earmark->boot;
    pb->counter = earmark->counter;
}

static bool earmark_read(const Fly__V1__EarmarkId *pb, struct earmark_id *out)
{
    *out = (struct earmark_id){.slice = 0};
    if (pb == NULL) {
        return true;
    }
    *out = (struct earmark_id){
        .slice = pb->slice, .term = pb->term, .boot = pb->boot, .counter = pb->counter};
    return pb->slice <= FLY_TAG_MAX;
}

static void terms_fill(struct slice_call_message *m, const struct owner_call *call)
{
    m->pb.whole_machine = call->terms.whole;
    m->pb.reserved = call->terms.reserved;
    m->pb.fixed_end = call->terms.fixed_end;
    m->pb.lease_s = call->terms.lease_s;
    m->pb.waited_ms = call->terms.waited_ms;
    m->pb.starts_s = call->terms.starts_s;
    m->pb.until_s = call->terms.until_s;
    m->pb.long_calendar = call->terms.calendar != CALENDAR_SHORT;
    if (devices_given(&call->terms.devices)) {
        m->pb.devices = devices_message_fill(&m->devices, &call->terms.devices);
    }
    m->pb.by = (char *)call->by;
    m->pb.teams = (char *)call->teams;
    m->pb.max_millicores = call->largest.millicores;
    m->pb.max_memory_bytes = call->largest.memory_bytes;
    if (call->largest.devices.kind_count > 0) {
        m->pb.max_devices = device_counts_message_fill(&m->max_devices, &call->largest.devices);
    }
    m->pb.max_ttl_s = call->max_ttl_s;
    m->pb.releases = call->releases;
    m->pb.time_is_up = call->time_is_up;
    if (call->note != NULL) {
        m->pb.reason = (char *)call->note;
    }
    m->pb.keeps_later = call->keeps_later;
    m->pb.addition = call->addition;
    m->pb.predecessor = call->terms.predecessor;
    m->pb.access = (Fly__V1__AccessChange)call->access;
    m->pb.maintenance = is_maintenance(&call->terms);
    m->pb.shortens = call->shortens;
    m->pb.firm_ttl_s = call->firm_ttl_s;
}

void slice_call_fill(struct slice_call_message *m, uint32_t slice, const struct owner_call *call,
                     const uint8_t *token_hash)
{
    m->pb = (Fly__V1__SliceCallRequest)FLY__V1__SLICE_CALL_REQUEST__INIT;
    m->pb.slice = slice;
    m->pb.kind = (uint32_t)call->kind;
    m->pb.purpose = call->purpose == PURPOSE_KEY ? FLY__V1__CALL_PURPOSE__CALL_PURPOSE_KEY
                    : call->purpose == PURPOSE_WORKLOAD
                        ? FLY__V1__CALL_PURPOSE__CALL_PURPOSE_WORKLOAD
                        : FLY__V1__CALL_PURPOSE__CALL_PURPOSE_VM;
    m->pb.key = (ProtobufCBinaryData){.len = FLY_KEY_SIZE, .data = (uint8_t *)call->key.bytes};
    m->pb.subject = (char *)call->subject;
    m->pb.digest =
        (ProtobufCBinaryData){.len = FLY_DIGEST_SIZE, .data = (uint8_t *)call->digest.bytes};
    m->pb.commit = call->commit;
    if (call->earmark.slice != 0) {
        earmark_fill(&m->earmark, &call->earmark);
        m->pb.earmark = &m->earmark;
    }
    if (call->replaces.slice != 0) {
        earmark_fill(&m->replaces, &call->replaces);
        m->pb.replaces = &m->replaces;
    }
    m->pb.vm = call->vm;
    m->pb.region = (char *)call->region;
    m->pb.cores = call->cores;
    m->pb.memory_bytes = call->memory_bytes;
    RESERVATION_SET(&m->pb, call->reservation);
    m->pb.name = (char *)call->name;
    m->pb.arch = (char *)call->arch;
    m->pb.ttl_s = call->ttl_s;
    m->pb.packing = (Fly__V1__Packing)call->packing;
    m->pb.count = call->count;
    m->pb.succeeds = call->succeeds;
    m->pb.labels = (char *)call->labels;
    m->pb.not_with = (char *)call->not_with;
    m->pb.where = (char *)call->where;
    m->pb.machine = (char *)call->machine;
    m->pb.want = (Fly__V1__VmWant)call->want;
    terms_fill(m, call);
    if (token_hash != NULL) {
        m->pb.token_hash =
            (ProtobufCBinaryData){.len = TOKEN_HASH_SIZE, .data = (uint8_t *)token_hash};
    }
}

static bool purpose_read(const Fly__V1__SliceCallRequest *pb, enum call_purpose *out)
{
    switch (pb->purpose) {
    case FLY__V1__CALL_PURPOSE__CALL_PURPOSE_VM:
        *out = PURPOSE_VM;
        return true;
    case FLY__V1__CALL_PURPOSE__CALL_PURPOSE_KEY:
        *out = PURPOSE_KEY;
        return true;
    case FLY__V1__CALL_PURPOSE__CALL_PURPOSE_WORKLOAD:
        *out = PURPOSE_WORKLOAD;
        return true;
    case FLY__V1__CALL_PURPOSE__CALL_PURPOSE_UNSTATED:
    default:
        return false;
    }
}

static enum fly_status bad(struct fly_error *error, const char *field)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "the call's %s is invalid", field);
}

/* Which kinds name a key. */
static bool has_key(enum owner_call_kind kind)
{
    return kind != OWNER_DESTROY && kind != OWNER_WANT && kind != OWNER_EXTEND &&
           kind != OWNER_RENEW && kind != OWNER_ACCESS;
}

static bool bytes_read(ProtobufCBinaryData from, void *out, size_t size)
{
    if (from.len != size) {
        return false;
    }
    memcpy(out, from.data, size);
    return true;
}

static bool labels_read(const char *from, char out[static FLY_LABELS_SIZE])
{
    return (from[0] == '\0' || labels_ok(from)) && fly_copy_string(out, FLY_LABELS_SIZE, from);
}

static bool wish_read(const Fly__V1__SliceCallRequest *pb, struct devices *out)
{
    const bool is_valid = devices_message_read(pb->devices, out);

    devices_set_free(out, true); /* a wish chooses no numbers */
    return is_valid;
}

static bool terms_read(const Fly__V1__SliceCallRequest *pb, struct owner_call *c)
{
    c->terms.whole = pb->whole_machine;
    c->terms.reserved = pb->reserved;
    c->terms.fixed_end = pb->fixed_end;
    c->terms.lease_s = pb->lease_s;
    c->terms.waited_ms = pb->waited_ms;
    c->terms.starts_s = pb->starts_s;
    c->terms.until_s = pb->until_s;
    c->terms.calendar = pb->long_calendar && pb->starts_s != 0 ? CALENDAR_LONG : CALENDAR_SHORT;
    if (pb->maintenance && pb->starts_s != 0) {
        c->terms.calendar = CALENDAR_MAINTENANCE;
    }
    c->shortens = (enum shortening)pb->shortens;
    c->firm_ttl_s = pb->firm_ttl_s;
    c->largest =
        (struct size_limit){.millicores = pb->max_millicores, .memory_bytes = pb->max_memory_bytes};
    c->max_ttl_s = pb->max_ttl_s;
    c->releases = pb->releases;
    c->time_is_up = pb->time_is_up;
    c->note = pb->reason;
    c->keeps_later = pb->keeps_later;
    c->addition = pb->addition;
    c->terms.predecessor = pb->predecessor;
    c->access = (enum access_change)pb->access; /* the owner judges it */
    const bool is_dated = pb->starts_s < pb->until_s && pb->reserved && pb->ttl_s != 0;
    return (is_dated || (pb->starts_s | pb->until_s) == 0) && pb->lease_s <= FLY_LEASE_MAX_S &&
           pb->shortens <= SHORTENS_IDLE && (!pb->maintenance || pb->by[0] != '\0') &&
           note_ok(pb->reason) && wish_read(pb, &c->terms.devices) &&
           device_counts_message_read(pb->max_devices, &c->largest.devices) &&
           (pb->by[0] == '\0' || fly_name_ok(pb->by)) &&
           fly_copy_string(c->by, sizeof c->by, pb->by) &&
           fly_copy_string(c->teams, sizeof c->teams, pb->teams);
}

enum fly_status slice_call_read(const Fly__V1__SliceCallRequest *pb, struct owner_call *out,
                                struct fly_error *error)
{
    struct owner_call c = {.commit = pb->commit,
                           .vm = pb->vm,
                           .cores = pb->cores,
                           .memory_bytes = pb->memory_bytes,
                           .reservation = RESERVATION_OF(pb),
                           .ttl_s = pb->ttl_s,
                           .count = pb->count,
                           .succeeds = pb->succeeds};

    if ((pb->kind < OWNER_OPEN || pb->kind > OWNER_RELEASE) && pb->kind != OWNER_WANT &&
        pb->kind != OWNER_EXTEND && pb->kind != OWNER_RENEW && pb->kind != OWNER_ACCESS) {
        return bad(error, "kind");
    }
    if (!purpose_read(pb, &c.purpose)) {
        return bad(error, "purpose");
    }
    if (!reservation_ok(c.cores, c.memory_bytes, c.reservation)) {
        return bad(error, "reservation");
    }
    c.kind = (enum owner_call_kind)pb->kind;
    c.want = (enum vm_want)pb->want;          /* the owner judges it */
    c.packing = (enum vm_packing)pb->packing; /* and makes of what it does not know the usual */
    if (has_key(c.kind) &&
        (!bytes_read(pb->key, c.key.bytes, FLY_KEY_SIZE) || !key_valid(&c.key))) {
        return bad(error, "key");
    }
    if (c.kind == OWNER_DESTROY && pb->key.len == FLY_KEY_SIZE) { /* to undo a launch; or zeros */
        memcpy(c.key.bytes, pb->key.data, FLY_KEY_SIZE);
    }
    if (has_key(c.kind) && !bytes_read(pb->digest, c.digest.bytes, FLY_DIGEST_SIZE)) {
        return bad(error, "digest");
    }
    if ((pb->subject[0] != '\0' || has_key(c.kind)) && !fly_name_ok(pb->subject)) {
        return bad(error, "subject");
    }
    if (pb->name[0] != '\0' && !fly_name_ok(pb->name)) {
        return bad(error, "name");
    }
    if (!labels_read(pb->labels, c.labels) || !labels_read(pb->not_with, c.not_with) ||
        strlen(pb->labels) + strlen(pb->name) > FLY_NAMED_MAX) {
        return bad(error, "labels");
    }
    if (where_parse(pb->where, c.where, error) != FLY_OK) {
        return bad(error, "condition");
    }
    if (!terms_read(pb, &c)) {
        return bad(error, "term");
    }
    if (!earmark_read(pb->earmark, &c.earmark) || !earmark_read(pb->replaces, &c.replaces)) {
        return bad(error, "earmark");
    }
    if (!fly_copy_string(c.subject, sizeof c.subject, pb->subject) ||
        !fly_copy_string(c.name, sizeof c.name, pb->name) ||
        !fly_copy_string(c.machine, sizeof c.machine, pb->machine) ||
        !fly_copy_string(c.region, sizeof c.region, pb->region) ||
        !fly_copy_string(c.arch, sizeof c.arch, pb->arch)) {
        return bad(error, "text");
    }
    *out = c;
    return FLY_OK;
}

static void lack_fill(struct slice_answer_message *m, const struct host_lack *lack)
{
    if (lack->kind == HOST_LACKS_NOTHING) {
        return;
    }
    m->lack = (Fly__V1__HostLack)FLY__V1__HOST_LACK__INIT;
    m->lack.kind = (uint32_t)lack->kind;
    m->lack.machine = (char *)lack->machine;
    m->lack.what = (char *)lack->what;
    m->lack.memory_bytes = lack->memory_bytes;
    m->lack.memory_free_bytes = lack->memory_free_bytes;
    m->lack.others = lack->others;
    m->room.lack = &m->lack;
}

void slice_answer_fill(struct slice_answer_message *m, const struct owner_answer *answer)
{
    m->pb = (Fly__V1__SliceCallReply)FLY__V1__SLICE_CALL_REPLY__INIT;
    m->pb.code = (uint32_t)answer->code;
    m->pb.replayed = answer->replayed;
    m->pb.vm_id = answer->vm_id;
    m->pb.generation = answer->generation;
    m->pb.left_ms = answer->left_ms;
    m->pb.status = (uint32_t)answer->status;
    if (answer->text != NULL) {
        m->pb.text = (char *)answer->text;
    }
    if (answer->earmark.slice != 0) {
        earmark_fill(&m->earmark, &answer->earmark);
        m->pb.earmark = &m->earmark;
    }
    if (answer->code == OWNER_VM || (answer->code == OWNER_REFUSED && answer->vm.id != 0)) {
        vm_message_fill(&m->vm, &answer->vm);
        m->pb.vm = &m->vm.pb;
    }
    if (answer->code == OWNER_ELSEWHERE) {
        m->room = (Fly__V1__SliceRoom)FLY__V1__SLICE_ROOM__INIT;
        m->room.machines = answer->room.machines;
        m->room.cores_max = answer->room.cores_max;
        m->room.memory_max_bytes = answer->room.memory_max_bytes;
        m->room.cores_free_max = answer->room.cores_free_max;
        m->room.extra_millicores_free = answer->room.extra_millicores_free;
        m->room.memory_free_max_bytes = answer->room.memory_free_max_bytes;
        m->room.fits_empty = answer->room.fits_empty;
        m->room.cordoned = answer->room.cordoned;
        m->room.folder_missing = answer->room.folder_missing;
        m->room.disk_short = answer->room.disk_short;
        m->room.apart = answer->room.apart;
        m->room.over_quota = answer->room.over_quota;
        m->room.devices_taken = answer->room.devices_taken;
        m->pb.room = &m->room;
        lack_fill(m, &answer->room.lack);
    }
}

/* What runs in it. False: that makes no sense. */
static bool run_read(const Fly__V1__Vm *pb, struct vm *vm)
{
    if (pb->workload.len == 0) {
        return pb->state == FLY__V1__VM_STATE__VM_STATE_STARTED ||
               pb->state == FLY__V1__VM_STATE__VM_STATE_BOOKED ||
               pb->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    }
    vm->want = (enum vm_want)pb->want;
    vm->turn = pb->turn;
    vm->seen = (struct vm_seen){.restarts = pb->restarts,
                                .port = (uint16_t)pb->port,
                                .exit_code = (uint8_t)pb->exit_code,
                                .signal = (uint8_t)pb->signal,
                                .reason = (uint8_t)pb->reason,
                                .healthy = pb->healthy};
    return bytes_read(pb->workload, vm->workload.bytes, FLY_WORKLOAD_SIZE) &&
           pb->state >= FLY__V1__VM_STATE__VM_STATE_CREATING &&
           pb->state <= FLY__V1__VM_STATE__VM_STATE_FAILED && pb->turn != 0 &&
           pb->port <= UINT16_MAX && pb->exit_code <= UINT8_MAX && pb->signal <= UINT8_MAX &&
           pb->reason <= UINT8_MAX &&
           (pb->want == FLY__V1__VM_WANT__VM_WANT_RUN ||
            pb->want == FLY__V1__VM_WANT__VM_WANT_STOP);
}

static bool access_read(const Fly__V1__Vm *pb, struct vm_access *out)
{
    return fly_copy_string(out->guests, sizeof out->guests, pb->guests) &&
           fly_copy_string(out->offered_to, sizeof out->offered_to, pb->offered_to) &&
           (pb->continues[0] == '\0' || vmid_parse(pb->continues, &out->continues));
}

enum fly_status vm_read(const Fly__V1__Vm *pb, struct vm *out, struct fly_error *error)
{
    struct vm vm = {.cores = pb->cores,
                    .memory_bytes = pb->memory_bytes,
                    .reservation = RESERVATION_OF(pb),
                    .seq = pb->seq,
                    .state = (enum vm_state)pb->state,
                    .ends_ms = pb->ends_at_ms,
                    .whole = pb->whole_machine,
                    .reserved = pb->reserved,
                    .fixed_end = pb->fixed_end,
                    .starts_s = (uint32_t)(pb->starts_at_ms / 1000),
                    .missed = pb->missed,
                    .maintenance = pb->maintenance,
                    .former_end_ms = pb->formerly_endless ? STAY_ENDLESS : pb->former_end_at_ms,
                    .held = pb->held,
                    .limit_ms = pb->limit_at_ms,
                    .created_ms = pb->created_at_ms,
                    .destroyed_ms = pb->destroyed_at_ms};

    if (!vmid_parse(pb->id, &vm.id) || !run_read(pb, &vm) || !access_read(pb, &vm.access) ||
        !bytes_read(pb->key, vm.key.bytes, FLY_KEY_SIZE) ||
        !fly_copy_string(vm.name, sizeof vm.name, pb->name) ||
        !fly_copy_string(vm.region, sizeof vm.region, pb->region) ||
        !fly_copy_string(vm.machine, sizeof vm.machine, pb->machine) ||
        !fly_copy_string(vm.subject, sizeof vm.subject, pb->subject) ||
        !fly_copy_string(vm.machine_address, sizeof vm.machine_address, pb->machine_address) ||
        !fly_copy_string(vm.machine_labels, sizeof vm.machine_labels, pb->machine_labels) ||
        !fly_copy_string(vm.conditions.where, sizeof vm.conditions.where, pb->where) ||
        !fly_copy_string(vm.revoked_by, sizeof vm.revoked_by, pb->revoked_by) ||
        !fly_copy_string(vm.end_reason, sizeof vm.end_reason, pb->end_reason) ||
        !devices_parse_numbers(pb->devices, &vm.devices) ||
        !labels_read(pb->not_with, vm.conditions.not_with) || !labels_read(pb->labels, vm.labels)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the slice owner returned an invalid VM");
    }
    vm.number = vmid_number(vm.id);
    *out = vm;
    return FLY_OK;
}

static void room_read(const Fly__V1__SliceRoom *pb, struct owner_room *out)
{
    *out = (struct owner_room){.machines = pb->machines,
                               .cores_max = pb->cores_max,
                               .memory_max_bytes = pb->memory_max_bytes,
                               .cores_free_max = pb->cores_free_max,
                               .extra_millicores_free = pb->extra_millicores_free,
                               .memory_free_max_bytes = pb->memory_free_max_bytes,
                               .fits_empty = pb->fits_empty,
                               .cordoned = pb->cordoned,
                               .folder_missing = pb->folder_missing,
                               .disk_short = pb->disk_short,
                               .apart = pb->apart,
                               .over_quota = pb->over_quota,
                               .devices_taken = pb->devices_taken};
    if (pb->lack != NULL && pb->lack->kind <= HOST_LACKS_ACCESS) { /* else of a newer node */
        out->lack = (struct host_lack){.kind = (enum host_lack_kind)pb->lack->kind,
                                       .memory_bytes = pb->lack->memory_bytes,
                                       .memory_free_bytes = pb->lack->memory_free_bytes,
                                       .others = pb->lack->others};
        (void)fly_copy_string(out->lack.machine, sizeof out->lack.machine, pb->lack->machine);
        (void)fly_copy_string(out->lack.what, sizeof out->lack.what, pb->lack->what);
    }
}

static enum fly_status others_read(const Fly__V1__SliceCallReply *pb, struct owner_answer *a,
                                   struct fly_error *error)
{
    static struct vm others[SLICE_BATCH_COMMANDS_MAX]; /* the loop's thread only */
    enum fly_status status = FLY_OK;

    if (a->code != OWNER_VM || pb->n_others > FLY_ARRAY_COUNT(others)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the slice owner returned unexpected additional VMs");
    }
    for (size_t i = 0; i < pb->n_others && status == FLY_OK; i++) {
        status = vm_read(pb->others[i], &others[i], error);
    }
    a->more = (uint32_t)pb->n_others;
    a->others = others;
    return status;
}

enum fly_status slice_answer_read(const Fly__V1__SliceCallReply *pb, enum owner_call_kind kind,
                                  struct owner_answer *out, struct fly_error *error)
{
    struct owner_answer a = {
        .kind = kind, .replayed = pb->replayed, .vm_id = pb->vm_id, .generation = pb->generation};
    enum fly_status status = FLY_OK;

    if (pb->code < OWNER_VM || pb->code > OWNER_UNKNOWN || !earmark_read(pb->earmark, &a.earmark)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the slice owner's response is invalid");
    }
    a.code = (enum owner_code)pb->code;
    bool needs_earmark =
        a.code == OWNER_EARMARKED || a.code == OWNER_BOUND || a.code == OWNER_VM_ELSEWHERE;
    if ((needs_earmark && a.earmark.slice == 0) || (a.code == OWNER_VM && pb->vm == NULL) ||
        (a.code == OWNER_REFUSED && (pb->status == FLY_OK || pb->status > FLY_UNAUTHENTICATED))) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the slice owner's response is incomplete");
    }
    if (a.code == OWNER_VM || (a.code == OWNER_REFUSED && pb->vm != NULL)) {
        status = vm_read(pb->vm, &a.vm, error);
    }
    if (pb->room != NULL) {
        room_read(pb->room, &a.room);
    }
    a.status = (enum fly_status)pb->status;
    a.left_ms = pb->left_ms;
    if (pb->text[0] != '\0') {
        a.text = text_intern(pb->text);
    }
    if (status == FLY_OK && pb->n_others > 0) {
        status = others_read(pb, &a, error);
    }
    if (status == FLY_OK) {
        *out = a;
    }
    return status;
}
