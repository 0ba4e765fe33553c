/* standby_streams - shows the node a group's stream to a synchronous standby, and ends it. */
#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/agent/standby_parts.h"
#include "node/platform/runtime/standby/stream/control.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

static Fly__V1__StandbyStream *describe(const struct stream_status *status)
{
    Fly__V1__StandbyStream *stream = malloc(sizeof *stream);

    FLY_CHECK(stream != NULL);
    fly__v1__standby_stream__init(stream);
    stream->id = status->id;
    stream->state = status->state;
    stream->heard_ms = status->heard_ms;
    stream->disk_error = status->disk_error;
    stream->end_wanted = status->end_wanted;
    stream->cause = strdup(status->cause);
    FLY_CHECK(stream->cause != NULL);
    return stream;
}

static void observe_standby(struct standbys *s, int dir, Fly__V1__StandbyCopy *copy)
{
    struct stream_status status;

    if (!stream_status_find(dir, copy->id, &status) || status.state == STREAM_STATE(NONE)) {
        if (copy->round->stream != 0) {
            copy->stream = describe(
                &(struct stream_status){.id = copy->round->stream, .state = STREAM_STATE(BROKEN)});
        }
        return;
    }
    copy->stream = describe(&status);
    if (status.state == STREAM_STATE(LIVE) && status.round == copy->round->id) {
        idle_rounds_advance(s, dir, copy,
                            fly_clock_wall_ms() - (fly_clock_boot_ms() - status.heard_ms));
    }
}

static void observe_primary(int dir, Fly__V1__StandbyCopy *copy)
{
    struct stream_status status;

    if (stream_status_find(dir, copy->id, &status)) {
        copy->relayed = true;
        copy->stream = status.state != STREAM_STATE(NONE) ? describe(&status) : NULL;
    }
}

void standby_streams_observe(struct standbys *s, int dir, Fly__V1__StandbyCopy *copy)
{
    if (copy->role == ROLE_STANDBY && copy->round != NULL) {
        observe_standby(s, dir, copy);
    } else if (copy->tracked) {
        observe_primary(dir, copy);
    }
}

void standby_streams_answer(struct agent *a, int dir, uint64_t group, uint64_t ended_id,
                            uint64_t ticket)
{
    Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;
    Fly__V1__StandbyCopy *copies[] = {&copy};

    copy.id = group;
    if (dir >= 0 && ended_id == 0) {
        observe_primary(dir, &copy);
        answer.copies = copies;
        answer.n_copies = 1;
    } else if (dir < 0 ||
               !relay_tell(dir, &(struct relay_order){.verb = RELAY_END, .id = ended_id})) {
        answer.error_kind = CAUSE(OTHER);
        answer.error = (char *)(uintptr_t) "cannot reach the tracker";
    }
    standbys_tell(a, ticket, &answer);
    fly__v1__standby_stream__free_unpacked(copy.stream, NULL);
}
