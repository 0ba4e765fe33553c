#include "client/command/volume/stranded.h"

#include <stdio.h>
#include <string.h>

#include "fly/v1/standby.rpc.h"
#include "proto/base/time.h"

static bool is_same_place(const Fly__V1__StrandedSnapshot *a, const Fly__V1__StrandedSnapshot *b)
{
    return strcmp(a->owner, b->owner) == 0 && strcmp(a->volume, b->volume) == 0 &&
           strcmp(a->machine, b->machine) == 0 && a->in_standby == b->in_standby;
}

void stranded_say(const struct command *command, const Fly__V1__ListStandbysReply *list)
{
    char time[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < list->n_snapshots; i++) {
        const Fly__V1__StrandedSnapshot *s = list->snapshots[i];
        fly_time_format(s->time_ms, time);
        command_say(command, "snapshot %u of volume '%.63s' (%s) stayed on %.63s", s->number,
                    s->volume, time, s->machine);
        if (i + 1 < list->n_snapshots && is_same_place(s, list->snapshots[i + 1])) {
            continue;
        }
        if (s->in_standby) {
            command_say(command,
                        "to use it, move the volume back: `flyrpc volume move %.63s %.63s`",
                        s->volume, s->machine);
        } else {
            command_say(command,
                        "to use it, put that old copy into the trash with `flyrpc volume remove "
                        "%.63s --old --machine %.63s`; `flyrpc trash restore ID --name NEW` then "
                        "makes a snapshot a new volume",
                        s->volume, s->machine);
        }
    }
}

static bool has_moved(const Fly__V1__ListStandbysReply *list)
{
    for (size_t i = 0; i < list->n_groups; i++) {
        if (list->groups[i]->epoch > 1) {
            return true;
        }
    }
    return false;
}

int64_t stranded_look(struct command *command, const char *owner, const char *volume)
{
    Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int64_t newest_ms = 0;

    request.volume = (char *)(uintptr_t)volume;
    request.owner = (char *)(uintptr_t)owner;
    const enum fly_status status = session_call_again(
        &command->session, &rpc_standby_list, &request.base, command->timeout_ms, &reply, NULL);
    if (status == FLY_OK) {
        const Fly__V1__ListStandbysReply *list = (const Fly__V1__ListStandbysReply *)reply.message;
        stranded_say(command, list);
        for (size_t i = 0; i < list->n_snapshots; i++) {
            const int64_t time_ms = list->snapshots[i]->time_ms;
            newest_ms = time_ms > newest_ms ? time_ms : newest_ms;
        }
        for (size_t i = 0; has_moved(list) && i < list->n_unreachable; i++) {
            command_say(command,
                        "host %.63s does not answer: any snapshots that were taken there are "
                        "available when it is back",
                        list->unreachable[i]);
        }
    } else {
        command_say(command, "warning: it is not known whether other hosts have snapshots");
    }
    rpc_reply_fini(&reply);
    return newest_ms;
}

bool stranded_allow_restore(struct command *command, const Fly__V1__HostVolume *volume,
                            uint32_t number)
{
    const int64_t newest_ms = stranded_look(command, volume->subject, volume->name);
    const size_t count = volume->n_snapshots;
    bool is_here = number == 0 && count > 0 && volume->snapshots[count - 1]->time_ms >= newest_ms;
    char text[RPC_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        is_here = is_here || volume->snapshots[i]->number == number;
    }
    if (is_here || newest_ms == 0) {
        return true;
    }
    (void)snprintf(text, sizeof text,
                   "nothing was changed: %s snapshot is not on %.63s, which has the volume%s",
                   number == 0 ? "the latest" : "that", volume->machine,
                   count > 0 ? "; give the number of one that is" : "");
    (void)command_fail_text(command, text);
    return false;
}
