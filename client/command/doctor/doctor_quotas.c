#include "client/command/doctor/doctor_quotas.h"

#include <stdio.h>

#include "fly/v1/edge.rpc.h"
#include "proto/model/devices.h"
#include "proto/model/quota/quota.h"

enum { LOOK_MS = 3000 };

static bool has_every_machine(const struct machine_list *list)
{
    const Fly__V1__ListMachinesReply *last =
        list->page_count > 0 ? (const void *)list->pages[list->page_count - 1].message : NULL;

    return last != NULL && last->n_unheard == 0 && last->next[0] == '\0';
}

/* An object with a member for each kind. */
static json_t *kinds_of(const struct machine_list *list)
{
    json_t *kinds = json_object();
    struct fly_error error;
    struct devices devices;

    for (size_t i = 0; i < list->count; i++) {
        const bool is_read = devices_parse(list->machines[i]->devices, &devices, &error) == FLY_OK;
        for (size_t k = 0; is_read && k < devices_kind_count(&devices); k++) {
            (void)json_object_set_new(kinds, devices.kinds[k].name, json_true());
        }
    }
    return kinds;
}

static void check_quota(struct doctor *d, const Fly__V1__Quota *q, const json_t *kinds)
{
    struct device_counts limits = {.kind_count = 0};
    struct fly_error error;
    char fix[DOCTOR_TEXT_SIZE];

    if (q == NULL || q->max == NULL || q->inherited) {
        return;
    }
    (void)device_counts_read(&limits, q->max->devices, &error);
    for (uint32_t i = 0; i < limits.kind_count; i++) {
        const char *kind = limits.kinds[i].name;
        if (json_object_get(kinds, kind) != NULL) {
            continue;
        }
        (void)snprintf(fix, sizeof fix,
                       "lift it with `flyrpc users quota set %.63s --device %s=any`, and limit a "
                       "kind that `flyrpc machines` shows",
                       q->is_default ? "--default" : q->subject, kind);
        doctor_put(d, FINDING_QUOTA_INEFFECTIVE, NULL,
                   doctor_text(
                       d, "%.63s%s quota on %s limits nothing: no machine has such a device",
                       q->is_default ? "the default" : q->subject, q->is_default ? "" : "'s", kind),
                   fix);
    }
}

void doctor_check_quotas(struct doctor *d, const struct machine_list *list)
{
    Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.only_limits = true;
    if (has_every_machine(list) && session_call(&d->command->session, &rpc_edge_quotas,
                                                &request.base, LOOK_MS, &reply, NULL) == FLY_OK) {
        const Fly__V1__QuotasReply *all = (const Fly__V1__QuotasReply *)reply.message;
        json_t *kinds = kinds_of(list);
        check_quota(d, all->default_quota, kinds);
        for (size_t i = 0; i < all->n_quotas; i++) {
            check_quota(d, all->quotas[i], kinds);
        }
        json_decref(kinds);
    }
    rpc_reply_fini(&reply);
}
