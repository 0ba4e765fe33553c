#include "client/command/vm/history_keys.h"

#include <stdlib.h>

#include "client/lib/output/shape.h"
#include "fly/v1/ssh_keys.rpc.h"
#include "proto/base/check.h"

enum { KEYS_MS = 2000 }; /* the other events need no key holder */

static int newest_first(const void *a, const void *b)
{
    const struct key_event *x = a;
    const struct key_event *y = b;

    return x->time_ms != y->time_ms ? (x->time_ms < y->time_ms ? 1 : -1)
                                    : y->is_removal - x->is_removal;
}

void key_events_read(struct command *command, const char *owner, struct key_events *out)
{
    Fly__V1__ListSshKeysRequest request = FLY__V1__LIST_SSH_KEYS_REQUEST__INIT;
    const int64_t timeout_ms =
        command->timeout_ms / 4 < KEYS_MS ? command->timeout_ms / 4 : KEYS_MS;
    struct failure failure = {0};

    request.users = (char **)(uintptr_t)&owner;
    request.all = owner[0] == '\0';
    request.n_users = !request.all;
    request.with_removed = true;
    const enum fly_status status = ssh_keys_ask(&command->session, &rpc_ssh_keys_list,
                                                &request.base, timeout_ms, &out->reply, &failure);
    const Fly__V1__ListSshKeysReply *list = (const Fly__V1__ListSshKeysReply *)out->reply.message;

    if (failure.connected && (status == FLY_UNAVAILABLE || status == FLY_DEADLINE_EXCEEDED)) {
        command_say(command, "the changes of SSH keys are missing: %s", failure.message);
    }
    failure_fini(&failure);
    if (status != FLY_OK || list == NULL) {
        return;
    }
    out->events = calloc(2 * list->n_keys + 1, sizeof *out->events);
    FLY_CHECK(out->events != NULL);
    for (size_t i = 0; i < list->n_keys; i++) {
        const Fly__V1__SshKey *key = list->keys[i];
        out->events[out->count++] = (struct key_event){key, false, key->added_at_ms, key->added_by};
        if (key->removed_at_ms != 0) {
            out->events[out->count++] =
                (struct key_event){key, true, key->removed_at_ms, key->removed_by};
        }
    }
    qsort(out->events, out->count, sizeof *out->events, newest_first);
}

void key_events_fini(struct key_events *events)
{
    free(events->events);
    rpc_reply_fini(&events->reply);
}

const char *key_event_type(const struct key_event *event)
{
    return event->is_removal ? "ssh_key_removed" : "ssh_key_added";
}

json_t *shape_key_event(const struct key_event *event)
{
    return json_pack("{s:s,s:o,s:o,s:o,s:o}", "type", key_event_type(event), "time",
                     shape_time_or_null(event->time_ms), "by", shape_text_or_null(event->by),
                     "owner", shape_text(event->key->user), "fingerprint",
                     shape_text(event->key->fingerprint));
}
