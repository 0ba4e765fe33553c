/* standby_streams - shows the node a group's stream to a synchronous standby, and ends it. */
#include <stdlib.h>
#include <string.h>

#include "node/runtime/agent/standby_parts.h"
#include "node/runtime/standby/stream/control.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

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

void standby_streams_observe(struct standbys *s, int dir, Fly__V1__StandbyCopy *copy)
{
    struct stream_status status;

    if (copy->role == ROLE_STANDBY && copy->round != NULL) {
        observe_standby(s, dir, copy);
    } else if (copy->tracked && stream_status_find(dir, copy->id, &status)) {
        copy->relayed = true;
        copy->stream = status.state != STREAM_STATE(NONE) ? describe(&status) : NULL;
    }
}

bool standby_streams_end(int dir, uint64_t stream)
{
    return relay_tell(dir, &(struct relay_order){.verb = RELAY_END, .id = stream});
}
