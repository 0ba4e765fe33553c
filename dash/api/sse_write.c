/* sse_write - blocks of Server-Sent Events: whole ones, or none where the reader is slow. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "dash/api/sse_internal.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

bool sse_put_text(struct sse_stream *st, const char *text, size_t size)
{
    bool good = http_stream_write(st->call, (struct fly_bytes){(const uint8_t *)text, size});

    if (good) {
        st->wrote_ms = fly_clock_boot_ms();
    }
    return good;
}

bool sse_put(struct sse_stream *st, const char *id, const char *name, json_t *data)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    if (id != NULL) {
        (void)fprintf(out, "id: %s\n", id);
    }
    if (name != NULL) {
        char *line = shape_dump(data, JSON_COMPACT);
        FLY_CHECK(line != NULL);
        (void)fprintf(out, "event: %s\ndata: %s\n", name, line);
        free(line);
    }
    (void)fputc('\n', out);
    FLY_CHECK(fclose(out) == 0);
    json_decref(data);
    bool good = sse_put_text(st, text, size);
    free(text);
    return good;
}

bool sse_put_words(struct sse_stream *st, const char *words)
{
    return st->plain || sse_put_text(st, words, strlen(words));
}

bool sse_put_end(struct sse_stream *st, enum fly_status status, const char *message)
{
    if (!st->plain) {
        return sse_put(st, NULL, "end",
                       json_pack("{s:s,s:o}", "code", fly_status_name(status), "message",
                                 shape_text(message)));
    }
    return status == FLY_OK ||
           (sse_put_text(st, "\nnot complete: ", 15) &&
            sse_put_text(st, message, strlen(message)) && sse_put_text(st, "\n", 1));
}
