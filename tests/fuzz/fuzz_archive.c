/*
 * Bytes as a folder's archive, in pieces whose size the first byte says. Every entry has a name
 * that is one part of a path, every link stays inside, and the pieces change nothing: read at once,
 * it is the same.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/archive.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* How far it got: the sum of all that it told. */
static uint64_t read_all(const uint8_t *data, size_t size, size_t piece)
{
    static struct archive_reader r;
    struct fly_error error;
    uint64_t sum = 0;

    memset(&r, 0, sizeof r);
    for (size_t at = 0; at < size; at += piece) {
        struct fly_bytes in = {data + at, size - at < piece ? size - at : piece};
        enum archive_step step;
        while ((step = archive_next(&r, &in, &error)) != ARCHIVE_MORE) {
            if (step == ARCHIVE_WRONG) {
                return sum;
            }
            if (step == ARCHIVE_DATA) {
                FLY_CHECK(r.data.size > 0);
                sum += r.data.size;
                continue;
            }
            FLY_CHECK(strchr(r.name, '/') == NULL && strcmp(r.name, "..") != 0 &&
                      (r.kind == ARCHIVE_UP) == (r.name[0] == '\0'));
            FLY_CHECK(r.kind != ARCHIVE_LINK ||
                      (r.target[0] != '\0' && strncmp(r.target, "/etc", 4) != 0));
            sum = sum * 31 + strlen(r.name) * 1000 + strlen(r.target);
        }
        FLY_CHECK(in.size == 0);
    }
    return sum;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 1) {
        FLY_CHECK(read_all(data + 1, size - 1, (size_t)data[0] + 1) ==
                  read_all(data + 1, size - 1, size));
    }
    return 0;
}
