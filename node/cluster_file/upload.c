#include "node/cluster_file/upload.h"

#include <stdlib.h>
#include <string.h>

#include "node/inventory/inventory.h"
#include "proto/base/check.h"

enum {
    IDLE_MS = 60000,
    REPEAT_MS = 10000, /* a sender repeats only the last part after a passing refusal */
};

static void drop(struct file_upload *u)
{
    free(u->text.data);
    *u = (struct file_upload){.id = 0};
}

/* A new upload displaces the one that has been idle for longest, whose sender has probably gone. */
static struct file_upload *find(struct file_uploads *uploads,
                                const Fly__V1__ApplyMachinesRequest *part)
{
    struct file_upload *oldest = &uploads->entries[0];

    for (size_t i = 0; i < FILE_UPLOADS_MAX; i++) {
        struct file_upload *u = &uploads->entries[i];
        if (u->expires_ms != 0 && u->id == part->upload) {
            return u;
        }
        oldest = u->expires_ms < oldest->expires_ms ? u : oldest;
    }
    if (part->offset != 0) {
        return NULL;
    }
    drop(oldest);
    return oldest;
}

enum fly_status file_uploads_add(struct file_uploads *uploads,
                                 const Fly__V1__ApplyMachinesRequest *part, int64_t now_ms,
                                 ProtobufCBinaryData *whole, struct fly_error *error)
{
    const bool is_whole = part->offset == 0 && !part->more;
    struct file_upload single = {.id = 0};

    if (!is_whole && part->upload == 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "a part needs the field `upload`");
    }
    struct file_upload *u = is_whole ? &single : find(uploads, part);
    if (u == NULL || part->offset > u->text.len) {
        return fly_error_set(error, FLY_ABORTED, "the upload of the machines file was interrupted");
    }
    const size_t size = part->offset + part->text.len;
    if (size > INVENTORY_FILE_SIZE_MAX) {
        drop(u);
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the file is larger than %d MiB",
                             INVENTORY_FILE_SIZE_MAX >> 20);
    }
    uint8_t *grown = realloc(u->text.data, size + 1);
    FLY_CHECK(grown != NULL);
    if (part->text.len > 0) {
        memcpy(grown + part->offset, part->text.data, part->text.len);
    }
    *u = (struct file_upload){
        part->upload, now_ms + (part->more ? IDLE_MS : REPEAT_MS), {size, grown}};
    if (!part->more) {
        *whole = (ProtobufCBinaryData){size, malloc(size + 1)};
        FLY_CHECK(whole->data != NULL);
        memcpy(whole->data, grown, size);
    }
    drop(&single);
    return FLY_OK;
}

void file_uploads_expire(struct file_uploads *uploads, int64_t now_ms)
{
    for (size_t i = 0; i < FILE_UPLOADS_MAX; i++) {
        if (uploads->entries[i].expires_ms != 0 && uploads->entries[i].expires_ms <= now_ms) {
            drop(&uploads->entries[i]);
        }
    }
}
