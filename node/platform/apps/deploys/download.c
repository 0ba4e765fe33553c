#include "node/platform/apps/deploys/download.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"

void download_offer(struct download *download, int64_t now_ms)
{
    struct stat info;

    if (download->file >= 0 && fstat(download->file, &info) == 0) {
        download->size = (uint64_t)info.st_size;
    }
    download->expires_ms = now_ms + DOWNLOAD_IDLE_MS;
}

ProtobufCBinaryData download_read(struct download *download, uint64_t offset, int64_t now_ms)
{
    ProtobufCBinaryData part = {0};

    if (download->file < 0 || offset >= download->size) {
        return part;
    }
    part.data = malloc(DOWNLOAD_PART_MAX);
    FLY_CHECK(part.data != NULL);
    const ssize_t got = pread(download->file, part.data, DOWNLOAD_PART_MAX, (off_t)offset);
    part.len = got > 0 ? (size_t)got : 0;
    download->expires_ms = now_ms + DOWNLOAD_IDLE_MS;
    return part;
}

void download_drop(struct download *download)
{
    if (download->file >= 0) {
        (void)close(download->file);
        download->file = -1;
    }
}
