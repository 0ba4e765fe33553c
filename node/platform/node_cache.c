#include "node/platform/node_cache.h"

#include <stdlib.h>

#include "node/platform/parts.h"
#include "node/statedir/late_file.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"
#include "proto/model/vmid.h"

void node_cache_open(struct node *n)
{
    struct node_cache *c = &n->platform->cache;
    struct fly_error error = {.text = NODE_CACHE_FILE " is damaged or from another version"};
    ssize_t size = -1;

    if (n->run == NULL) {
        return;
    }
    char *bytes = malloc(AGENT_CACHE_BYTES_MAX);
    c->records = calloc(1, sizeof *c->records);
    c->log_seen_ms = host_now().boot_ms;
    FLY_CHECK(bytes != NULL && c->records != NULL);
    if (folder_read(&n->identity.folder, NODE_CACHE_FILE, bytes, AGENT_CACHE_BYTES_MAX, &size,
                    &error) != FLY_OK ||
        (size >= 0 &&
         !agent_cache_decode(c->records, (struct fly_bytes){(uint8_t *)bytes, (size_t)size}))) {
        fly_log_warn("cache.ignored", F_STR("error", error.text),
                     F_STR("effect", "programs start only when etcd has a quorum"));
        c->changed = true;
    }
    free(bytes);
    if (c->records->count > 0 && vmid_tag(c->records->vms[0].id) != n->tag) {
        c->records->count = 0; /* the node has joined again, with a new slice */
        c->changed = true;
    }
    registry_await_log(n->platform->registry, c->records->count > 0);
}

static void save(struct node *n)
{
    struct node_cache *c = &n->platform->cache;

    if (c->changed && c->file == NULL) {
        const struct late_file_options options = {
            .name = NODE_CACHE_FILE, .failure_event = "cache.not_written", .is_cache = true};
        c->file = late_file_open(n->config->state, options);
    }
    if (!c->changed || c->file == NULL) {
        return;
    }
    uint8_t *bytes = malloc(AGENT_CACHE_BYTES_MAX);
    FLY_CHECK(bytes != NULL);
    const size_t size = c->records->count > 0 ? agent_cache_encode(c->records, bytes) : 0;
    late_file_put(c->file, bytes, size, 0);
    c->changed = false;
}

void node_cache_close(struct node *n)
{
    save(n);
    late_file_destroy(n->platform->cache.file);
    free(n->platform->cache.records);
}

/* --- following the log --- */

static void clear(struct node_cache *c)
{
    c->changed |= c->records->count > 0;
    c->records->count = 0;
    c->current = false;
}

static void copy_record(struct node_cache *c, struct owner *owner, uint32_t slot)
{
    struct vm vm;

    if (owner_vm_at(owner, slot, &vm) && workload_given(&vm.workload)) {
        c->changed |= agent_cache_put(c->records, &vm);
    }
}

static void copy_all(struct node_cache *c, struct owner *owner)
{
    clear(c);
    for (uint32_t slot = 0; slot < slice_record_slots(owner_state(owner)); slot++) {
        if (slice_vm_runs(owner_state(owner), slot)) {
            copy_record(c, owner, slot);
        }
    }
    c->current = true;
}

void node_cache_event(struct node *n, uint64_t id)
{
    struct owner *owner = n->platform->cache.current ? host_ready_owner(n->host) : NULL;

    if (owner != NULL) {
        copy_record(&n->platform->cache, owner, slice_vm_find(owner_state(owner), id));
    }
}

static int64_t find_wait_ms(const struct node *n, bool log_available)
{
    bool forgotten = false;

    (void)seen_find(n->seen, n->tag, NULL, NULL, &forgotten);
    return agent_cache_wait_ms(&(struct agent_cache_host){
        .log_in_etcd = host_shares(n->host),
        .quarantined = forgotten || standing_state(&n->standing) == STANDING_QUARANTINED,
        .standby_leads = !log_available && directory_led_by_another(&n->directory, n->tag)});
}

const char *node_cache_turn(struct node *n, bool log_available, int64_t now_ms)
{
    struct node_cache *c = &n->platform->cache;

    if (c->records == NULL || n->host == NULL) {
        return NULL;
    }
    const int64_t wait_ms = find_wait_ms(n, log_available);
    if (wait_ms < 0) {
        clear(c);
    } else if (log_available && !c->current) {
        copy_all(c, host_ready_owner(n->host));
    }
    save(n);
    if (!log_available && c->records->count > 0) {
        const bool log_opens = host_owner(n->host) != NULL;
        return !log_opens && now_ms - c->log_seen_ms >= wait_ms ? c->records->vms[0].machine : NULL;
    }
    c->log_seen_ms = now_ms;
    registry_await_log(n->platform->registry, false);
    if (c->in_use) {
        c->in_use = false;
        registry_list_again(n->platform->registry, n->tag);
        fly_log_info("host.cache_released",
                     F_STR("reason", log_available ? "the log is available again"
                                                   : "the slice is quarantined or has left etcd"));
    }
    return NULL;
}

/* --- in place of the log --- */

static void tell(struct node *n, const struct vm *vm)
{
    const struct agent_vm record =
        agent_cache_record(vm, vm->created_ms + clock_watch_age_ms(vm->created_ms));

    (void)agent_want(n->platform->agent.agent, &record);
}

void node_cache_tell(struct node *n)
{
    const struct agent_cache *records = n->platform->cache.records;

    fly_log_warn("host.without_quorum", F_U64("vms", records->count),
                 F_STR("effect", "this host runs its last known programs, except those with "
                                 "--failover; changes need a quorum of etcd"));
    n->platform->cache.in_use = true;
    for (uint32_t i = 0; i < records->count; i++) {
        if (names_by_id(registry_names(n->platform->registry), records->vms[i].id) == NULL) {
            registry_put(n->platform->registry, &records->vms[i]);
        }
        tell(n, &records->vms[i]);
    }
}

void node_cache_report(struct node *n, const struct agent_step *report)
{
    const struct vm *cached = n->platform->cache.in_use
                                  ? agent_cache_find(n->platform->cache.records, report->vm.id)
                                  : NULL;

    if (cached != NULL && report->action == AGENT_REPORT && n->platform->agent.agent != NULL &&
        n->platform->agent.source == RECORDS_CACHE) {
        struct vm vm = *cached;
        vm.state = report->state;
        vm.seen = report->seen;
        registry_put(n->platform->registry, &vm);
        tell(n, &vm);
    }
}
