#include "node/events/history_query.h"

#include <string.h>
#include <strings.h>

#include "proto/base/check.h"
#include "proto/model/text_search.h"
#include "proto/model/vmid.h"

bool history_query_check_name(struct rpc_call *call, const char *filter, const char *name)
{
    if (strlen(name) >= FLY_NAME_SIZE) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "%s must have at most %d characters", filter, FLY_NAME_SIZE - 1);
        return false;
    }
    return true;
}

bool history_query_check(struct rpc_call *call, const Fly__V1__HistoryRequest *q)
{
    if (strlen(q->search) >= FLY_NOTE_SIZE) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "search must have at most %d bytes", FLY_NOTE_SIZE - 1);
        return false;
    }
    return history_query_check_name(call, "machine", q->machine) &&
           history_query_check_name(call, "owner", q->owner) &&
           history_query_check_name(call, "name", q->name);
}

bool history_query_is(const char *filter, const char *name)
{
    return filter[0] == '\0' || strcasecmp(filter, name) == 0;
}

static bool has_text(const struct event *e, const char *search)
{
    char id[VMID_TEXT_SIZE] = "";
    const char *const texts[] = {e->by, e->owner, e->machine, e->name, e->note, id};

    if (e->vm != 0) {
        vmid_format(e->vm, id);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        if (text_search_finds(search, texts[i])) {
            return true;
        }
    }
    return false;
}

bool history_query_matches(const Fly__V1__HistoryRequest *q, const struct event *e)
{
    return !event_is_internal(e) && history_query_is(q->machine, e->machine) &&
           history_query_is(q->owner, e->owner) && history_query_is(q->name, e->name) &&
           (q->search[0] == '\0' || has_text(e, q->search));
}

bool history_query_matches_node(const Fly__V1__HistoryRequest *q, const char *node)
{
    return q->vm[0] == '\0' && q->region[0] == '\0' && q->n_types == 0 && q->owner[0] == '\0' &&
           q->name[0] == '\0' && history_query_is(q->machine, node) &&
           text_search_finds(q->search, node);
}
