#include "node/platform/runtime/agent/agent_core_cache.h"

#include <string.h>

#include "proto/base/id.h"
#include "proto/model/app/extra_server.h"
#include "proto/model/failover.h"

enum { MAGIC = 0x464c5643, VERSION = 1, CORES_MAX = 1024, ID_BITS = 60 };

_Static_assert(offsetof(struct vm, conditions) <= AGENT_CACHE_RECORD_MAX,
               "a stored record is no larger");

int64_t agent_cache_wait_ms(const struct agent_cache_host *host)
{
    if (!host->log_in_etcd || host->quarantined) {
        return -1;
    }
    return host->standby_leads ? AGENT_CACHE_STANDBY_WAIT_MS : AGENT_CACHE_WAIT_MS;
}

static void put_record(struct fly_writer *w, const struct vm *vm)
{
    fly_put_u64(w, vm->id);
    fly_put_string8(w, vm->name);
    fly_put_string8(w, vm->machine);
    fly_put_string8(w, vm->subject);
    fly_put_string8(w, vm->labels);
    fly_put_bytes(w, vm->workload.bytes, sizeof vm->workload.bytes);
    reservation_put_size(w, vm->cores, vm->memory_bytes, vm->reservation);
    fly_put_u8(w, (uint8_t)vm->want);
    fly_put_u8(w, (uint8_t)vm->state);
    fly_put_u32(w, vm->turn);
    fly_put_u16(w, vm->seen.port);
    fly_put_u64(w, (uint64_t)vm->created_ms);
    fly_put_u64(w, (uint64_t)vm->ends_ms);
}

static bool get_record(struct fly_reader *r, struct vm *vm)
{
    *vm = (struct vm){.id = fly_get_u64(r)};
    fly_get_string8(r, vm->name, sizeof vm->name);
    fly_get_string8(r, vm->machine, sizeof vm->machine);
    fly_get_string8(r, vm->subject, sizeof vm->subject);
    fly_get_string8(r, vm->labels, sizeof vm->labels);
    fly_get_copy(r, vm->workload.bytes, sizeof vm->workload.bytes);
    reservation_get_size(r, &vm->cores, &vm->memory_bytes, &vm->reservation);
    vm->want = fly_get_u8(r);
    vm->state = fly_get_u8(r);
    vm->turn = fly_get_u32(r);
    vm->seen.port = fly_get_u16(r);
    vm->created_ms = (int64_t)fly_get_u64(r);
    vm->ends_ms = (int64_t)fly_get_u64(r);
    return vm->id != 0 && vm->id >> ID_BITS == 0 && fly_name_ok(vm->name) &&
           fly_name_ok(vm->machine) && workload_given(&vm->workload) && vm->cores > 0 &&
           vm->cores <= CORES_MAX && vm->memory_bytes > 0 && vm->memory_bytes <= INT64_MAX &&
           (vm->want == VM_WANT_RUN || vm->want == VM_WANT_STOP) && vm->turn != 0 &&
           ((vm->state >= VM_CREATING && vm->state <= VM_STOPPED) || vm->state == VM_FAILED) &&
           vm->created_ms >= 0;
}

static bool stored_equal(const struct vm *a, const struct vm *b)
{
    uint8_t bytes[2][AGENT_CACHE_RECORD_MAX] = {{0}};
    struct fly_writer first = fly_writer_over(bytes[0], sizeof bytes[0]);
    struct fly_writer second = fly_writer_over(bytes[1], sizeof bytes[1]);

    put_record(&first, a);
    put_record(&second, b);
    return memcmp(bytes[0], bytes[1], sizeof bytes[0]) == 0;
}

const struct vm *agent_cache_find(const struct agent_cache *c, uint64_t id)
{
    for (uint32_t i = 0; i < c->count; i++) {
        if (c->vms[i].id == id) {
            return &c->vms[i];
        }
    }
    return NULL;
}

bool agent_cache_put(struct agent_cache *c, const struct vm *vm)
{
    const struct vm *old = agent_cache_find(c, vm->id);

    if (old == NULL && (vm->state == VM_DESTROYED || c->count == AGENT_VMS_MAX)) {
        return false;
    }
    if (old != NULL && stored_equal(old, vm)) {
        return false;
    }
    struct vm *slot = old != NULL ? &c->vms[old - c->vms] : &c->vms[c->count++];
    *slot = vm->state == VM_DESTROYED ? c->vms[--c->count] : *vm;
    slot->seen.healthy = false;
    return true;
}

struct agent_vm agent_cache_record(const struct vm *vm, int64_t wall_ms)
{
    const bool expired = vm->ends_ms != 0 && vm->ends_ms <= wall_ms;
    struct agent_vm out = {.id = vm->id,
                           .cached = true,
                           .workload = vm->workload,
                           .cores = vm->cores,
                           .memory_bytes = vm->memory_bytes,
                           .reservation = vm->reservation,
                           .want = expired ? VM_WANT_STOP : vm->want,
                           .turn = vm->turn,
                           .state = vm->state,
                           .seen = vm->seen,
                           .age_ms = wall_ms > vm->created_ms ? wall_ms - vm->created_ms : 0,
                           .is_extra = extra_server_is(vm->labels),
                           .lease_ms = failover_seconds(vm->labels) != 0 ? 1 /* long over */ : 0};

    memcpy(out.name, vm->name, sizeof out.name);
    return out;
}

size_t agent_cache_encode(const struct agent_cache *c, uint8_t out[static AGENT_CACHE_BYTES_MAX])
{
    struct fly_writer w = fly_writer_over(out, AGENT_CACHE_BYTES_MAX);

    fly_put_u32(&w, MAGIC);
    fly_put_u8(&w, VERSION);
    fly_put_u32(&w, c->count);
    for (uint32_t i = 0; i < c->count; i++) {
        put_record(&w, &c->vms[i]);
    }
    return w.size;
}

bool agent_cache_decode(struct agent_cache *c, struct fly_bytes bytes)
{
    struct fly_reader r = fly_reader_over(bytes.data, bytes.size);
    bool ok = fly_get_u32(&r) == MAGIC && fly_get_u8(&r) == VERSION;
    const uint32_t count = fly_get_u32(&r);

    for (uint32_t i = 0; ok && i < count; i++) {
        ok = i < AGENT_VMS_MAX && get_record(&r, &c->vms[i]);
    }
    ok = ok && fly_reader_done(&r);
    c->count = ok ? count : 0;
    return ok;
}
