/*
 * program_send - a launch whose host may lack the program's folder, or layers of its image.
 *
 * The host says how much it has of each; the rest goes there part by part, and the launch goes on
 * with its key.
 */
#include <string.h>
#include <unistd.h>

#include "client/cli/free_times.h"
#include "client/lib/output/progress.h"
#include "client/lib/upload.h"
#include "client/workload/program.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

enum {
    ROUNDS_MAX = 8,       /* hosts that may turn out to be full meanwhile */
    PART_MS = 60000,      /* the host may begin anew meanwhile, and the last part waits for its
                             disk */
    KEY_KEPT_MS = 600000, /* slices forget a minted key after a quarter of an hour */
    LINE_WAIT_MS = 30000, /* for the next node that keeps the line */
};

/* One archive that the host may lack. */
struct parcel {
    const uint8_t *digest;
    uint64_t size;
    size_t layer; /* of the image, counted from 1; 0: the folder */
};

struct sending {
    struct command *command;
    struct program *program;
    uint32_t slice;
    const struct parcel *parcel; /* that is being sent */
    uint64_t total;              /* bytes of all parcels */
    uint64_t done;               /* of those before this one */
    struct failure *failure;
};

static Fly__V1__UploadRequest new_request(const struct sending *s, const struct parcel *parcel)
{
    Fly__V1__UploadRequest request = FLY__V1__UPLOAD_REQUEST__INIT;

    request.slice = s->slice;
    request.digest = (ProtobufCBinaryData){IMAGE_DIGEST_SIZE, (uint8_t *)(uintptr_t)parcel->digest};
    request.size = parcel->size;
    request.layer = parcel->layer != 0;
    return request;
}

/* The host has the layers below `missing`. One pull then fetches all others that the host lacks,
 * because each pull counts towards a registry's rate limit. */
static void find_layers_on_host(const struct sending *s, size_t missing)
{
    struct image *image = &s->program->image;

    for (size_t i = 0; i < image->layer_count; i++) {
        struct image_layer *layer = &image->layers[i];
        const struct parcel parcel = {.digest = layer->digest, .size = layer->size, .layer = i + 1};
        const Fly__V1__UploadRequest request = new_request(s, &parcel);
        struct rpc_reply reply = {0};
        layer->on_host = i < missing;
        if (i > missing && layer->fd < 0 &&
            command_try(s->command, &rpc_edge_upload, &request.base, &reply, NULL) == FLY_OK) {
            const Fly__V1__UploadReply *told = (const Fly__V1__UploadReply *)reply.message;
            layer->on_host = told->comes || told->have >= layer->size;
        }
        rpc_reply_fini(&reply);
    }
}

static enum fly_status read_part(void *user, uint64_t offset, ProtobufCBinaryData out,
                                 struct failure *failure)
{
    const struct sending *s = user;
    const size_t layer = s->parcel->layer;
    struct fly_error error = {0};

    if (layer == 0) {
        return pread(fileno(s->program->dir.archive), out.data, out.len, (off_t)offset) ==
                       (ssize_t)out.len
                   ? FLY_OK
                   : failure_set(failure, FLY_UNAVAILABLE,
                                 "cannot read the temporary archive of the directory");
    }
    if (s->program->image.layers[layer - 1].fd < 0) {
        find_layers_on_host(s, layer - 1);
    }
    enum fly_status status =
        image_read_layer(&s->program->image, layer - 1, offset, out.data, out.len, &error);
    if (status != FLY_OK) {
        (void)failure_set(failure, status, "");
        (void)snprintf(failure->message, sizeof failure->message, "%.200s %s",
                       s->program->image_from, error.text);
    }
    return status;
}

static void show_progress(void *user, uint64_t have)
{
    const struct sending *s = user;

    progress_transfer("uploading the program", s->done + have, s->total);
}

static enum fly_status send_parcel(struct sending *s, const struct parcel *parcel)
{
    const struct upload_source source = {
        .about = new_request(s, parcel),
        .timeout_ms = s->command->timeout_given_ms != 0 ? s->command->timeout_ms : PART_MS,
        .read = read_part,
        .progress = show_progress,
        .user = s};

    s->parcel = parcel;
    const enum fly_status status = upload_send(&s->command->session, &source, s->failure);
    s->parcel = NULL;
    return status;
}

static enum fly_status send_all(struct sending *s)
{
    const struct dir *dir = &s->program->dir;
    const struct image *image = &s->program->image;
    const struct parcel folder = {.digest = dir->digest, .size = dir->size};
    enum fly_status status = FLY_OK;

    s->total = dir->archive != NULL ? dir->size : 0;
    for (size_t i = 0; i < image->layer_count; i++) {
        s->total += image->layers[i].size;
    }
    if (dir->archive != NULL) {
        status = send_parcel(s, &folder);
        s->done = dir->size;
    }
    for (size_t i = 0; i < image->layer_count && status == FLY_OK; i++) {
        const struct image_layer *layer = &image->layers[i];
        const struct parcel parcel = {.digest = layer->digest, .size = layer->size, .layer = i + 1};
        status = send_parcel(s, &parcel);
        s->done += layer->size;
    }
    if (status == FLY_OK) {
        progress_transfer("uploading the program", s->total, s->total);
    }
    progress_end();
    return status;
}

enum fly_status program_send(struct program *program, struct command *command, uint32_t slice,
                             struct failure *failure)
{
    struct sending sending = {
        .command = command, .program = program, .slice = slice, .failure = failure};

    return send_all(&sending);
}

/* The edge waits for the line only within one call's time, which by default is shorter than a
 * takeover. */
static void launch_past_takeover(struct command *command, const struct launching_spec *spec,
                                 struct launching_result *result)
{
    const int64_t until_ms = fly_clock_boot_ms() + LINE_WAIT_MS;

    launching_run(&command->session, spec, result);
    while (result->end == OUTCOME_NOT_DONE && result->failure.status == FLY_UNAVAILABLE &&
           failure_cause(&result->failure) == CAUSE(EARLIER_WAITERS) &&
           command->timeout_given_ms == 0 && !session_interrupted() &&
           fly_clock_boot_ms() + spec->timeout_ms <= until_ms) {
        launching_result_fini(result);
        launching_run(&command->session, spec, result);
    }
}

void program_launch(struct program *program, struct command *command, struct launching_spec *spec,
                    struct launching_result *result)
{
    int64_t minted_ms = fly_clock_boot_ms();

    for (unsigned round = 0;; round++) {
        launch_past_takeover(command, spec, result);
        free_times_reword(&result->failure);
        if (result->end != OUTCOME_NOT_DONE || round == ROUNDS_MAX ||
            (program->dir.archive == NULL && program->image.layer_count == 0) ||
            result->failure.reason != FLY__V1__REASON__REASON_FOLDER_MISSING ||
            result->failure.refusal == NULL) {
            return;
        }
        const uint32_t slice = result->failure.refusal->slice;
        failure_fini(&result->failure);
        if (program_send(program, command, slice, &result->failure) != FLY_OK) {
            if (spec->count > 1) { /* other hosts had it, and have their VMs */
                result->end = OUTCOME_UNKNOWN;
            }
            return;
        }
        /* No VM can have come of the old key. It leads to the same host, and is changed when the
         * slice that it names has gone meanwhile. */
        spec->key_kept = fly_clock_boot_ms() - minted_ms <= KEY_KEPT_MS;
        minted_ms = spec->key_kept ? minted_ms : fly_clock_boot_ms();
        spec->key = result->key;
        launching_result_fini(result);
    }
}
