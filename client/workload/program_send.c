/*
 * program_send - a launch whose host may lack the program's folder, or layers of its image.
 *
 * The host says how much it has of each; the rest goes there part by part, and the launch goes on
 * with its key.
 */
#include <string.h>
#include <unistd.h>

#include "client/lib/output/progress.h"
#include "client/workload/program.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/model/archive.h"

enum {
    ROUNDS_MAX = 8,       /* hosts that may turn out to be full meanwhile */
    STANDSTILLS_MAX = 20, /* answers that brought nothing forward: the host began anew, or
                             another sends the same */
    PART_MS = 60000,      /* the host may begin anew meanwhile, and the last part waits for its
                             disk */
    KEY_KEPT_MS = 600000, /* slices forget a minted key after a quarter of an hour */
    COMES_PAUSE_MS = 200,
    COMES_WAITS_MAX = 18000, /* an hour without a byte more: a large layer is long unpacked */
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
    uint64_t total; /* bytes of all parcels */
    uint64_t done;  /* of those before this one */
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

static enum fly_status read_part(const struct sending *s, const struct parcel *parcel,
                                 uint64_t offset, Fly__V1__UploadRequest *request)
{
    const uint64_t left = parcel->size - offset;
    const size_t size = left < ARCHIVE_PIECE_MAX ? (size_t)left : ARCHIVE_PIECE_MAX;
    struct fly_error error = {0};

    request->offset = offset;
    request->bytes.len = size;
    if (parcel->layer == 0) {
        return pread(fileno(s->program->dir.archive), request->bytes.data, size, (off_t)offset) ==
                       (ssize_t)size
                   ? FLY_OK
                   : failure_set(s->failure, FLY_UNAVAILABLE,
                                 "cannot read the temporary archive of the directory");
    }
    if (s->program->image.layers[parcel->layer - 1].fd < 0) {
        find_layers_on_host(s, parcel->layer - 1);
    }
    enum fly_status status = image_read_layer(&s->program->image, parcel->layer - 1, offset,
                                              request->bytes.data, size, &error);
    if (status != FLY_OK) {
        (void)failure_set(s->failure, status, "");
        (void)snprintf(s->failure->message, sizeof s->failure->message, "%.200s %s",
                       s->program->image_from, error.text);
    }
    return status;
}

/* The host fetches it from another one, or unpacks it. */
static enum fly_status wait_for_host(const struct sending *s, unsigned waits)
{
    if (waits > COMES_WAITS_MAX) {
        return failure_set(s->failure, FLY_UNAVAILABLE,
                           "the host did not finish preparing the image: try again");
    }
    return session_pause(COMES_PAUSE_MS) ? FLY_OK
                                         : failure_set(s->failure, FLY_CANCELLED, "interrupted");
}

/* Part after part, from where the host says that it is. Begins without bytes, which asks. */
static enum fly_status send_parcel(const struct sending *s, const struct parcel *parcel)
{
    static uint8_t bytes[ARCHIVE_PIECE_MAX];
    Fly__V1__UploadRequest request = new_request(s, parcel);
    const int64_t timeout_ms = s->command->timeout_given_ms != 0 ? s->command->timeout_ms : PART_MS;
    unsigned standstills = 0;
    unsigned waits = 0;
    uint64_t have = 0;
    bool first = true;
    bool others = false; /* the host had a part of it before */

    request.bytes.data = bytes;
    for (;;) {
        struct rpc_reply reply = {0};
        enum fly_status status = session_call_again(&s->command->session, &rpc_edge_upload,
                                                    &request.base, timeout_ms, &reply, s->failure);
        if (status == FLY_INVALID_ARGUMENT && others) { /* that was no good, and is gone */
            rpc_reply_fini(&reply);
            failure_fini(s->failure);
            others = false;
            have = request.bytes.len = 0;
            continue;
        }
        if (status != FLY_OK) {
            rpc_reply_fini(&reply);
            return status;
        }
        const Fly__V1__UploadReply *told = (const Fly__V1__UploadReply *)reply.message;
        const bool moves = told->have > have;
        const bool comes = told->comes;
        others = first ? told->have > 0 : others;
        first = false;
        have = told->have;
        rpc_reply_fini(&reply);
        /* the host's answer to the first, empty request moves no bytes */
        if (have < parcel->size || request.bytes.len > 0) {
            progress_transfer("uploading the program", s->done + have, s->total);
        }
        if (comes) {
            request.bytes.len = 0;
            waits = moves ? 0 : waits + 1;
            status = wait_for_host(s, waits);
        } else if (have >= parcel->size) {
            return FLY_OK;
        } else if (!moves && ++standstills > STANDSTILLS_MAX) {
            status = failure_set(s->failure, FLY_UNAVAILABLE,
                                 "the host did not accept the upload: try again");
        } else {
            status = read_part(s, parcel, have, &request);
        }
        if (status != FLY_OK) {
            return status;
        }
    }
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

void program_launch(struct program *program, struct command *command, struct launching_spec *spec,
                    struct launching_result *result)
{
    int64_t minted_ms = fly_clock_boot_ms();

    for (unsigned round = 0;; round++) {
        launching_run(&command->session, spec, result);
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
