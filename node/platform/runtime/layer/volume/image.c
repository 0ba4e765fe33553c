/* image - converts between an image file and its stream (proto/model/image_stream.h). */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/model/image_stream.h"

static uint8_t window[IMAGE_STREAM_EXTENT_MAX];

static void send_extent(uint64_t offset, const uint8_t *bytes, size_t size)
{
    uint8_t header[IMAGE_STREAM_HEADER_SIZE];

    image_stream_encode_extent(offset, size, header);
    tool_write(STDOUT_FILENO, header, sizeof header);
    tool_write(STDOUT_FILENO, bytes, size);
}

/* Extents depend only on the contents, so a backup of an unchanged region deduplicates. */
void volume_send_open_image(int image)
{
    uint8_t header[IMAGE_STREAM_HEADER_SIZE];
    struct stat info = {0};

    tool_check(image >= 0 && fstat(image, &info) == 0, "cannot open the volume");
    const uint64_t total = (uint64_t)info.st_size;
    (void)posix_fadvise(image, 0, 0, POSIX_FADV_RANDOM); /* as in mirror.c */
    image_stream_encode_start(total, header);
    tool_write(STDOUT_FILENO, header, sizeof header);
    for (uint64_t at = 0; (at = tool_next_data(image, at, total)) < total; at += sizeof window) {
        at -= at % sizeof window;
        const size_t size = total - at < sizeof window ? (size_t)(total - at) : sizeof window;
        tool_check(pread(image, window, size, (off_t)at) == (ssize_t)size,
                   "cannot read the volume");
        for (size_t start = 0, run; (run = tool_next_run(window, size, &start)) > 0; start += run) {
            send_extent(at + start, window + start, run);
        }
    }
    send_extent(total, window, 0);
}

void volume_send_image(char **arguments)
{
    volume_send_open_image(open(arguments[0], O_RDONLY | O_CLOEXEC));
}

static void receive(void *out, size_t size)
{
    if (tool_read(STDIN_FILENO, out, size) != size) {
        tool_fail("the image is truncated");
    }
}

void volume_receive_image(char **arguments)
{
    const int image = open(arguments[0], O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    uint8_t header[IMAGE_STREAM_HEADER_SIZE];
    struct image_stream stream = {.size_bytes = 0};

    tool_check(image >= 0, "cannot write to the host's disk");
    while (!stream.ended) {
        receive(header, sizeof header);
        if (!image_stream_decode(&stream, header)) {
            tool_fail(stream.size_bytes == 0 ? "the input is not from `volume export --image`"
                                             : "the image is damaged");
        }
        receive(window, stream.length);
        tool_need_space(image, stream.length);
        tool_write_at(image, window, stream.length, stream.offset);
    }
    if (tool_read(STDIN_FILENO, header, 1) != 0) {
        tool_fail("the input continues after the end of the image");
    }
    tool_check(ftruncate(image, (off_t)stream.size_bytes) == 0, "cannot write to the host's disk");
}
