/* download - the file that a worker has fetched for a caller, who reads it in parts. */
#ifndef FLY_NODE_APPS_DEPLOYS_DOWNLOAD_H
#define FLY_NODE_APPS_DEPLOYS_DOWNLOAD_H

#include <stdbool.h>

#include "fly/v1/deploys.pb-c.h"

enum { DOWNLOAD_PART_MAX = 512 << 10, DOWNLOAD_IDLE_MS = 60000 };

struct download {
    int file;           /* -1: there is none, or it was dropped */
    uint64_t size;      /* once the worker has succeeded */
    int64_t expires_ms; /* likewise */
};

/* The worker has filled the file. */
void download_offer(struct download *download, int64_t now_ms);
/* The part at `offset`, which the caller frees. It is empty behind the end, and after a drop. */
ProtobufCBinaryData download_read(struct download *download, uint64_t offset, int64_t now_ms);
void download_drop(struct download *download);

#endif
