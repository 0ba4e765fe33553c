#include "node/loop/methods.h"

#include <pthread.h>

#include "proto/base/check.h"

extern const struct front_method backup_methods[], backup_worker_methods[];
extern const struct front_method domain_methods[];
extern const struct front_method sign_in_code_methods[], notify_methods[];
extern const struct front_method usage_methods[];
extern const struct front_method key_methods[], trash_methods[];
extern const struct front_method app_change_methods[], app_read_methods[], builtin_methods[],
    cluster_methods[], cordon_methods[], deploy_methods[], exec_methods[], history_methods[],
    image_methods[], keeper_methods[], launch_methods[], lifecycle_methods[], log_methods[],
    machine_methods[], move_methods[], query_methods[], queue_methods[], quota_methods[],
    region_methods[], release_copy_methods[], release_methods[], retained_log_methods[],
    setting_methods[], sign_in_methods[], slice_methods[], release_serve_methods[], stage_methods[],
    store_methods[], token_methods[], trace_methods[], tunnel_methods[], upload_methods[],
    volume_methods[], watch_methods[];
extern const struct front_method standby_methods[], standby_copies_methods[],
    standby_receiver_methods[];

static const struct front_method *const tables[] = {
    backup_methods,     backup_worker_methods, sign_in_code_methods,   notify_methods,
    app_change_methods, app_read_methods,      builtin_methods,        cluster_methods,
    cordon_methods,     deploy_methods,        exec_methods,           history_methods,
    image_methods,      keeper_methods,        launch_methods,         lifecycle_methods,
    log_methods,        machine_methods,       move_methods,           query_methods,
    queue_methods,      quota_methods,         region_methods,         release_copy_methods,
    release_methods,    retained_log_methods,  setting_methods,        sign_in_methods,
    slice_methods,      release_serve_methods, stage_methods,          store_methods,
    token_methods,      trace_methods,         tunnel_methods,         upload_methods,
    volume_methods,     watch_methods,         domain_methods,         usage_methods,
    key_methods,        standby_methods,       standby_copies_methods, standby_receiver_methods,
    trash_methods,
};

enum { SLOTS = 512 };

static const struct front_method *slots[SLOTS];

/* The slot that holds the method, or the free slot where it belongs. */
static size_t slot_of(const struct rpc_method *method)
{
    size_t at = method->hash % SLOTS;

    while (slots[at] != NULL && slots[at]->method != method) {
        at = (at + 1) % SLOTS;
    }
    return at;
}

static void build_index(void)
{
    size_t count = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(tables); i++) {
        for (const struct front_method *row = tables[i]; row->method != NULL; row++) {
            const size_t at = slot_of(row->method);
            count++;
            FLY_CHECK(slots[at] == NULL && count < SLOTS);
            slots[at] = row;
        }
    }
}

const struct front_method *node_find_method(const struct rpc_method *method)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, build_index);
    return slots[slot_of(method)];
}
