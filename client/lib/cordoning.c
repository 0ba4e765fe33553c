#include "client/lib/cordoning.h"

#include <stdio.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/model/cordon_note.h"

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
