/*
 * upload - collects the parts of a machines file that an admin sends.
 *
 * The text may have passwords in columns that the reader ignores, so it stays in memory, and only
 * for a short time.
 */
#ifndef FLY_NODE_CLUSTER_FILE_UPLOAD_H
#define FLY_NODE_CLUSTER_FILE_UPLOAD_H

#include "fly/v1/machines_file.pb-c.h"
#include "proto/base/status.h"

enum { FILE_UPLOADS_MAX = 4 };

struct file_upload {
    uint64_t id;
    int64_t expires_ms; /* 0: the entry is free */
    ProtobufCBinaryData text;
};

struct file_uploads {
    struct file_upload entries[FILE_UPLOADS_MAX];
};

/* After the last part, *whole has the text, which the caller frees. ABORTED: earlier parts are
 * missing, so the sender must begin again. INVALID_ARGUMENT: the file is too large. */
enum fly_status file_uploads_add(struct file_uploads *uploads,
                                 const Fly__V1__ApplyMachinesRequest *part, int64_t now_ms,
                                 ProtobufCBinaryData *whole, struct fly_error *error);
void file_uploads_expire(struct file_uploads *uploads, int64_t now_ms);

#endif
