#include "client/lib/cordoning.h"

#include <stdio.h>

#include "client/lib/holdings.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_line.h"
#include "fly/v1/machines_file.rpc.h"
#include "proto/base/check.h"
#include "proto/model/cordon_note.h"

enum { LOOK_MS = 200, LOOKS_MAX = 25 };

Fly__V1__CordonRequest cordon_begin(struct cordon *cordon)
{
    Fly__V1__CordonRequest request = FLY__V1__CORDON_REQUEST__INIT;

    cordon->changed = json_array();
    cordon->kept = json_array();
    FLY_CHECK(cordon->changed != NULL && cordon->kept != NULL);
    request.name = (char *)(uintptr_t)cordon->name;
    request.cordon = !cordon->opens;
    request.reason = cordon->reason != NULL ? (char *)(uintptr_t)cordon->reason : request.reason;
    request.finds_absent_peer = true;
    request.slice = cordon->of_slice;
    request.spares_cluster_file = cordon->spares_cluster_file;
    return request;
}

static void append_names(json_t *array, char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(json_array_append_new(array, json_string(names[i])) == 0);
    }
}

bool cordon_take_reply(struct cordon *cordon, const Fly__V1__CordonReply *reply)
{
    cordon->slice = reply->slice;
    (void)fly_copy_string(cordon->machine, sizeof cordon->machine, reply->machine);
    append_names(cordon->changed, reply->machines, reply->n_machines);
    if (!reply->more) { /* each call starts over at the peer's first machine */
        append_names(cordon->kept, reply->still_cordoned, reply->n_still_cordoned);
        cordon->kept_count = reply->still_cordoned_count;
    }
    return reply->more && reply->n_machines > 0;
}

json_t *shape_cordon(const struct cordon *cordon)
{
    return json_pack("{so,sb,sO,sO*}", "name", shape_text(cordon->name), "cordoned", !cordon->opens,
                     "machines", cordon->changed, "still_cordoned",
                     cordon->kept_count > 0 ? cordon->kept : NULL);
}

void cordon_fini(struct cordon *cordon)
{
    json_decref(cordon->changed);
    json_decref(cordon->kept);
}

/* --- after a restore --- */

/* The leaders log the change a moment after the ledger has it. Until then, a list shows a cordon
 * without an author. */
static void await_opening(struct session *session, int64_t timeout_ms, const json_t *opened)
{
    const struct holdings_query query = {HOLDINGS_OF(HOLDING_CORDON), .timeout_ms = timeout_ms};
    struct holdings found = {.count = 0};
    json_t *names = json_object();
    bool waits = json_array_size(opened) > 0;

    for (size_t i = 0; i < json_array_size(opened); i++) {
        (void)json_object_set_new(names, json_string_value(json_array_get(opened, i)), json_true());
    }
    for (int looks = 0; waits && looks < LOOKS_MAX && session_pause(LOOK_MS); looks++) {
        waits = false;
        (void)holdings_fetch(&found, session, &query);
        for (size_t i = 0; i < found.count; i++) {
            const Fly__V1__Machine *m = found.items[i].closed;
            waits |= json_object_get(names, m->name) != NULL && !m->own_cordon &&
                     (m->closed_by_restore || m->cordoned_by[0] == '\0');
        }
    }
    holdings_fini(&found);
    json_decref(names);
}

enum fly_status cordon_open_restored(struct session *session, int64_t timeout_ms, json_t *opened,
                                     struct failure *failure)
{
    const Fly__V1__OpenRestoredRequest request = FLY__V1__OPEN_RESTORED_REQUEST__INIT;
    uint32_t waiting = 0;

    /* A peer needs a moment to add a restored machine, and to mark it for its cleaning. */
    for (int looks = 0; looks < LOOKS_MAX; looks++) {
        struct rpc_reply reply = {0};
        if (session_call_again(session, &rpc_machines_file_open_restored, &request.base, timeout_ms,
                               &reply, failure) != FLY_OK) {
            return failure->status;
        }
        const Fly__V1__OpenRestoredReply *page = (const void *)reply.message;
        json_t *names = shape_machine_names(page->machines, page->n_machines);
        (void)json_array_extend(opened, names);
        json_decref(names);
        waiting = page->waiting;
        looks = page->n_machines > 0 ? 0 : looks;
        looks = page->more || (waiting > 0 && session_pause(LOOK_MS)) ? looks : LOOKS_MAX;
        rpc_reply_fini(&reply);
    }
    await_opening(session, timeout_ms, opened);
    if (waiting == 0) {
        return FLY_OK;
    }
    *failure = (struct failure){.status = FLY_UNAVAILABLE,
                                .connected = true,
                                .retryable = true,
                                .hint = "see `flyrpc doctor`, and try again"};
    (void)snprintf(failure->message, sizeof failure->message,
                   "no peer has added %u of the restored machines yet, so those stay closed",
                   waiting);
    return failure->status;
}

json_t *shape_restored_opened(json_t *opened)
{
    return json_pack("{sb,sO}", "cordoned", false, "machines", opened);
}
