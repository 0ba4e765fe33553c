#include "node/platform/runtime/agent/message.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"

enum { CORES_MAX = 1024, ID_BITS = 60, PORT_MIN = 1024 };

/* --- the parts of a message --- */

static bool state_ok(enum vm_state state)
{
    return (state >= VM_CREATING && state <= VM_STOPPED) || state == VM_FAILED;
}

static void put_vm(struct fly_writer *w, const struct agent_vm *vm)
{
    fly_put_string8(w, vm->name);
    fly_put_bytes(w, vm->workload.bytes, sizeof vm->workload.bytes);
    reservation_put_size(w, vm->cores, vm->memory_bytes, vm->reservation);
    if (reservation_is_partial(vm->reservation)) {
        fly_put_u64(w, vm->machine_memory_bytes);
    }
    fly_put_u8(w, (uint8_t)vm->want);
    fly_put_u8(w, (uint8_t)vm->state);
    vm_seen_put(w, &vm->seen);
    fly_put_u64(w, (uint64_t)vm->age_ms);
    if (vm->lease_ms != 0) { /* a flyagent that knows none takes the others, and not this one */
        fly_put_u64(w, (uint64_t)vm->lease_ms);
    }
    if (vm->is_extra) { /* likewise */
        fly_put_u8(w, 1);
    }
}

static bool get_vm(struct fly_reader *r, struct agent_vm *vm)
{
    fly_get_string8(r, vm->name, sizeof vm->name);
    fly_get_copy(r, vm->workload.bytes, sizeof vm->workload.bytes);
    reservation_get_size(r, &vm->cores, &vm->memory_bytes, &vm->reservation);
    vm->machine_memory_bytes = reservation_is_partial(vm->reservation) ? fly_get_u64(r) : 0;
    vm->want = fly_get_u8(r);
    vm->state = fly_get_u8(r);
    vm_seen_get(r, &vm->seen);
    vm->age_ms = (int64_t)fly_get_u64(r);
    vm->cached = vm->seq == 0;
    const bool leased = fly_reader_left(r) > 1;
    vm->lease_ms = leased ? (int64_t)fly_get_u64(r) : 0;
    vm->is_extra = fly_reader_left(r) > 0;
    return (!vm->is_extra || fly_get_u8(r) == 1) && leased == (vm->lease_ms != 0) &&
           vm->lease_ms >= 0 && fly_name_ok(vm->name) && workload_given(&vm->workload) &&
           vm->cores > 0 && vm->cores <= CORES_MAX && vm->memory_bytes > 0 &&
           vm->memory_bytes <= INT64_MAX && (vm->want == VM_WANT_RUN || vm->want == VM_WANT_STOP) &&
           vm->turn != 0 && state_ok(vm->state) && vm->age_ms >= 0;
}

static void put_report(struct fly_writer *w, const struct agent_step *step)
{
    fly_put_u8(w, step->action == AGENT_DESTROY);
    fly_put_u8(w, (uint8_t)step->state);
    vm_seen_put(w, &step->seen);
    fly_put_string8(w, step->text);
}

static bool get_report(struct fly_reader *r, struct agent_step *step)
{
    step->action = fly_get_u8(r) != 0 ? AGENT_DESTROY : AGENT_REPORT;
    step->state = fly_get_u8(r);
    vm_seen_get(r, &step->seen);
    fly_get_string8(r, step->text, sizeof step->text);
    return step->action == AGENT_DESTROY || state_ok(step->state);
}

static void put_error(struct fly_writer *w, const struct fly_error *error)
{
    char text[UINT8_MAX + 1] = "";

    if (error->status != FLY_OK) {
        (void)fly_copy_string(text, sizeof text, error->text);
    }
    fly_put_u8(w, (uint8_t)error->status);
    fly_put_string8(w, text);
}

static void get_error(struct fly_reader *r, struct fly_error *error)
{
    error->status = fly_status_from_wire(fly_get_u8(r));
    fly_get_string8(r, error->text, sizeof error->text);
}

static void put_place(struct fly_writer *w, const struct message_place *place)
{
    fly_put_string8(w, place->region);
    fly_put_string8(w, place->machine);
    fly_put_string8(w, place->bind);
    fly_put_u16(w, place->port_min);
    fly_put_u16(w, place->port_max);
}

/* Codes of regions and numeric addresses; flykeeper looks closer. */
static bool word_ok(const char *text)
{
    return text[strspn(
               text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.:")] == '\0';
}

static bool get_place(struct fly_reader *r, struct message_place *place)
{
    fly_get_string8(r, place->region, sizeof place->region);
    fly_get_string8(r, place->machine, sizeof place->machine);
    fly_get_string8(r, place->bind, sizeof place->bind);
    place->port_min = fly_get_u16(r);
    place->port_max = fly_get_u16(r);
    return word_ok(place->region) && word_ok(place->bind) && fly_name_ok(place->machine) &&
           place->port_min >= PORT_MIN && place->port_min <= place->port_max;
}

static void put_upload(struct fly_writer *w, const struct agent_upload *upload)
{
    fly_put_string8(w, upload->subject);
    fly_put_bytes(w, upload->digest.bytes, sizeof upload->digest.bytes);
    fly_put_u64(w, upload->size);
    fly_put_u64(w, upload->offset);
    fly_put_bytes(w, upload->bytes.data, upload->bytes.size);
    fly_put_bytes(w, upload->env.data, upload->env.size);
}

static bool get_upload(struct fly_reader *r, struct agent_upload *upload, size_t max)
{
    fly_get_string8(r, upload->subject, sizeof upload->subject);
    fly_get_copy(r, upload->digest.bytes, sizeof upload->digest.bytes);
    upload->size = fly_get_u64(r);
    upload->offset = fly_get_u64(r);
    upload->bytes.size = fly_reader_left(r);
    upload->bytes.data = fly_get_bytes(r, upload->bytes.size);
    return fly_name_ok(upload->subject) && upload->size <= ARCHIVE_SIZE_MAX &&
           upload->bytes.size <= max;
}

static void put_question(struct fly_writer *w, const struct message *m)
{
    fly_put_u8(w, (uint8_t)m->question);
    if (m->question == AGENT_FOLDER_PUT) {
        put_upload(w, &m->upload);
        return;
    }
    fly_put_bytes(w, m->upload.digest.bytes, sizeof m->upload.digest.bytes);
    fly_put_u64(w, m->upload.size);
    fly_put_u64(w, m->upload.offset);
    fly_put_bytes(w, m->upload.bytes.data, m->upload.bytes.size);
}

static bool get_question(struct fly_reader *r, struct message *m)
{
    m->question = fly_get_u8(r);
    if (m->question == AGENT_FOLDER_PUT) {
        return get_upload(r, &m->upload, ARCHIVE_PIECE_MAX);
    }
    fly_get_copy(r, m->upload.digest.bytes, sizeof m->upload.digest.bytes);
    m->upload.size = fly_get_u64(r);
    m->upload.offset = fly_get_u64(r);
    m->upload.bytes.size = fly_reader_left(r);
    m->upload.bytes.data = fly_get_bytes(r, m->upload.bytes.size);
    return m->question >= AGENT_LAYER_PUT && (int)m->question <= AGENT_QUESTION_LAST &&
           m->upload.size <= WORKLOAD_LAYER_MAX &&
           m->upload.bytes.size <= (m->question == AGENT_STAGE || m->question == AGENT_TRANSFER ||
                                            m->question == AGENT_NETWORK
                                        ? AGENT_BYTES_MAX
                                        : ARCHIVE_PIECE_MAX);
}

static void put_told(struct fly_writer *w, const struct message *m)
{
    fly_put_u64(w, m->have);
    fly_put_u8(w, m->comes);
    put_error(w, &m->error);
    fly_put_bytes(w, m->upload.bytes.data, m->upload.bytes.size);
}

static bool get_told(struct fly_reader *r, struct message *m)
{
    m->have = fly_get_u64(r);
    m->comes = fly_get_u8(r) != 0;
    get_error(r, &m->error);
    m->upload.bytes.size = fly_reader_left(r);
    m->upload.bytes.data = fly_get_bytes(r, m->upload.bytes.size);
    return m->upload.bytes.size <= AGENT_BYTES_MAX;
}

/* Behind its `size` bytes come the variables. */
static bool get_description(struct fly_reader *r, struct agent_upload *out)
{
    if (!get_upload(r, out, MESSAGE_STORE_MAX) || out->size == 0 || out->size > out->bytes.size ||
        out->size > WORKLOAD_BYTES_MAX) {
        return false;
    }
    out->env = (struct fly_bytes){out->bytes.data + out->size, out->bytes.size - out->size};
    out->bytes.size = out->size;
    return true;
}

/* --- whole messages --- */

size_t message_encode(const struct message *m, uint8_t out[static MESSAGE_SIZE_MAX])
{
    struct fly_writer w = fly_writer_over(out, MESSAGE_SIZE_MAX);

    fly_put_u8(&w, MESSAGE_VERSION);
    fly_put_u8(&w, (uint8_t)m->kind);
    fly_put_u64(&w, m->ticket);
    fly_put_u64(&w, m->step.vm.id);
    fly_put_u32(&w, m->step.vm.turn);
    fly_put_u64(&w, m->step.vm.seq);
    switch (m->kind) {
    case MESSAGE_BEGIN:
        put_place(&w, &m->place);
        break;
    case MESSAGE_WANT:
        put_vm(&w, &m->step.vm);
        break;
    case MESSAGE_STORE:
    case MESSAGE_UPLOAD:
        put_upload(&w, &m->upload);
        break;
    case MESSAGE_REPORT:
        put_report(&w, &m->step);
        break;
    case MESSAGE_UPLOADED:
        fly_put_u64(&w, m->have);
        put_error(&w, &m->error);
        break;
    case MESSAGE_ASK:
        put_question(&w, m);
        break;
    case MESSAGE_TOLD:
        put_told(&w, m);
        break;
    case MESSAGE_BEGUN:
        put_error(&w, &m->error);
        fly_put_bytes(&w, m->env_key, sizeof m->env_key);
        break;
    case MESSAGE_STORED:
    case MESSAGE_OPENED:
        put_error(&w, &m->error);
        break;
    case MESSAGE_GONE:
    case MESSAGE_SETTLED:
    case MESSAGE_LOG:
        break;
    }
    FLY_CHECK(!w.failed);
    return w.size;
}

static bool decode_rest(struct fly_reader *r, struct message *out)
{
    switch (out->kind) {
    case MESSAGE_BEGIN:
        return get_place(r, &out->place);
    case MESSAGE_WANT:
        return get_vm(r, &out->step.vm);
    case MESSAGE_STORE:
        return get_description(r, &out->upload);
    case MESSAGE_UPLOAD:
        return get_upload(r, &out->upload, ARCHIVE_PIECE_MAX);
    case MESSAGE_REPORT:
        return get_report(r, &out->step);
    case MESSAGE_UPLOADED:
        out->have = fly_get_u64(r);
        get_error(r, &out->error);
        return true;
    case MESSAGE_ASK:
        return get_question(r, out);
    case MESSAGE_TOLD:
        return get_told(r, out);
    case MESSAGE_BEGUN:
        get_error(r, &out->error);
        fly_get_copy(r, out->env_key, sizeof out->env_key);
        return true;
    case MESSAGE_STORED:
    case MESSAGE_OPENED:
        get_error(r, &out->error);
        return true;
    case MESSAGE_GONE:
    case MESSAGE_SETTLED:
    case MESSAGE_LOG:
        return true;
    }
    return false;
}

bool message_decode(struct fly_bytes packet, struct message *out)
{
    struct fly_reader r = fly_reader_over(packet.data, packet.size);

    *out = (struct message){.kind = 0};
    if (fly_get_u8(&r) != MESSAGE_VERSION) {
        return false;
    }
    out->kind = fly_get_u8(&r);
    out->ticket = fly_get_u64(&r);
    out->step.vm.id = fly_get_u64(&r);
    out->step.vm.turn = fly_get_u32(&r);
    out->step.vm.seq = fly_get_u64(&r);
    return decode_rest(&r, out) && fly_reader_done(&r) && out->step.vm.id >> ID_BITS == 0;
}
