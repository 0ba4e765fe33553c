#include "proto/exec/copy.h"

#include <stdio.h>
#include <string.h>

enum { AT_MODE = 1, AT_TIME = 3, AT_SIZE = 11, HEADER_SIZE = 13 };

static void put_number(uint8_t *out, size_t size, uint64_t value)
{
    for (size_t i = size; i > 0; i--, value >>= 8) {
        out[i - 1] = (uint8_t)value;
    }
}

static uint64_t get_number(const uint8_t *from, size_t size)
{
    uint64_t value = 0;

    for (size_t i = 0; i < size; i++) {
        value = value << 8 | from[i];
    }
    return value;
}

bool copy_put(struct copy *c)
{
    const struct copy_record *r = &c->record;
    uint8_t header[HEADER_SIZE] = {r->kind};

    put_number(header + AT_MODE, AT_TIME - AT_MODE, r->mode);
    put_number(header + AT_TIME, AT_SIZE - AT_TIME, (uint64_t)r->time_s);
    put_number(header + AT_SIZE, HEADER_SIZE - AT_SIZE, r->size);
    return c->write(c->user, header, sizeof header) && c->write(c->user, r->data, r->size);
}

bool copy_get(struct copy *c)
{
    struct copy_record *r = &c->record;
    uint8_t header[HEADER_SIZE];

    if (!c->read(c->user, header, sizeof header)) {
        return false;
    }
    r->kind = header[0];
    r->mode = (uint16_t)get_number(header + AT_MODE, AT_TIME - AT_MODE);
    r->time_s = (int64_t)get_number(header + AT_TIME, AT_SIZE - AT_TIME);
    r->size = (uint16_t)get_number(header + AT_SIZE, HEADER_SIZE - AT_SIZE);
    if (r->size > COPY_DATA_MAX) {
        return copy_fail(c, "the sender sent an oversized record");
    }
    r->data[r->size] = '\0';
    return c->read(c->user, r->data, r->size);
}

void copy_set_texts(struct copy_record *r, const char *first, const char *second)
{
    const int size =
        snprintf(r->data, sizeof r->data, "%s%c%s", first, '\0', second != NULL ? second : "");

    r->size = (uint16_t)(size + (second != NULL));
}

const char *copy_second_text(const struct copy_record *r)
{
    const size_t at = strlen(r->data) + 1;

    return at < r->size ? r->data + at : NULL;
}

void copy_source_name(const char *source, char out[static COPY_PATH_SIZE])
{
    size_t end = strlen(source);

    while (end > 0 && source[end - 1] == '/') {
        end--;
    }
    size_t start = end;
    while (start > 0 && source[start - 1] != '/') {
        start--;
    }
    (void)snprintf(out, COPY_PATH_SIZE, "%.*s", (int)(end - start), source + start);
    if (strcmp(out, ".") == 0 || strcmp(out, "..") == 0) {
        out[0] = '\0';
    }
}

bool copy_fail(struct copy *c, const char *reason)
{
    (void)snprintf(c->error, sizeof c->error, "%s: %.120s", c->path, reason);
    return false;
}

void copy_enter(struct copy *c, size_t size, const char *name)
{
    const bool needs_slash = size > 0 && c->path[size - 1] != '/' && name[0] != '\0';

    (void)snprintf(c->path + size, sizeof c->path - size, "%s%s", needs_slash ? "/" : "", name);
}
